cluster: {name: us-west, region: us-west, jurisdiction: US}
