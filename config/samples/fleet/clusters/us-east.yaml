cluster: {name: us-east, region: us-east, jurisdiction: US}
