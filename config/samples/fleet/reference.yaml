# The second commit puts the founder's status.reference here.
federation: {reference: {}}
