module github.com/causeway-mesh/causeway/hack/stress

go 1.26.0
