cluster: {name: eu-west, region: eu-west, jurisdiction: EU}
