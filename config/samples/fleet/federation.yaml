# Chart values that all clusters share. docs/guide/gitops.md walks through this directory.
federation:
  name: prod
  # Raise an entry's revision with each change. Replace the two hashes by those of your own secrets.
  members:
    - {name: us-east, revision: 1, region: us-east, jurisdiction: US, author: true, voter: true}
    - {name: us-west, revision: 1, region: us-west, jurisdiction: US, author: true, voter: true, secretHash: HASH_OF_us-west}
    - {name: eu-west, revision: 1, region: eu-west, jurisdiction: EU, author: true, voter: true, secretHash: HASH_OF_eu-west}
issuer: {create: true}
