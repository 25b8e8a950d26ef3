//go:build !linux

package lasttable

func networkNamespace() string { return "" }
