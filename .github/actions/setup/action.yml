name: Set up
description: Go, the Debian packages that the tests need, and the servers in bin/.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27" # go.mod would select a patch release that lacks the latest security fixes
        check-latest: true
        cache-dependency-path: "**/go.sum"
    - name: Install packages
      shell: bash
      run: |
        sudo apt-get update -qq
        sudo apt-get install -y -qq --no-install-recommends bind9-dnsutils fonts-inter prometheus
        sudo systemctl stop prometheus
    - name: Allow the user namespaces in which process clusters run
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
    - uses: actions/cache@v4
      with:
        key: assets-${{ runner.arch }}-${{ hashFiles('hack/versions.env', 'hack/build.sh', 'hack/certmanager/**', 'go.mod') }}
        path: |
          bin/.versions
          bin/crds
          bin/cert-manager-controller
          bin/etcd
          bin/kube-apiserver
          bin/kube-controller-manager
    - shell: bash
      run: make assets
