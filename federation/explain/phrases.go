package explain

import (
	"fmt"
	"strings"
)

// Plural is such as "1 service is" or "2 services are".
func Plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Capitalized makes a clause the beginning of a sentence. The clause must not begin with a name.
func Capitalized(clause string) string {
	n := min(1, len(clause))
	return strings.ToUpper(clause[:n]) + clause[n:]
}

// FewNames is such as "a and b" or "a, b and 2 more".
func FewNames[S ~string](all []S) string {
	const most = 3
	names := each(all, func(s S) string { return string(s) })
	if len(names) > most {
		names = append(names[:most-1], fmt.Sprintf("%d more", len(all)-most+1))
	}
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}
