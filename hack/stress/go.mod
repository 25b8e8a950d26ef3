module github.com/causeway-mesh/causeway/hack/stress

go 1.27.0
