version: "2"
linters:
  default: none
  enable: [bodyclose, errcheck, errorlint, gosec, govet, ineffassign, misspell, nilerr, revive, staticcheck, unconvert, unparam, unused]
  settings:
    gosec:
      excludes: [G404] # jitter and balancing need no cryptographic randomness
  exclusions:
    generated: lax
    rules:
      - path: _test\.go
        linters: [errcheck, gosec]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gofmt]
