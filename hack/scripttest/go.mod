module github.com/causeway-mesh/causeway/hack/scripttest

go 1.27.0
