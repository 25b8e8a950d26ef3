package main

import "fmt"

// Label matchers for the dashboards' variables.
const (
	observed  = `observer=~"$observer"`
	ofService = observed + `, service=~"($service)(:.*)?"`
	ofRequest = ofService + `, protocol=~"$protocol"`
)

const (
	requests  = "causeway_gateway_requests_total"
	durations = "causeway_gateway_request_duration_seconds"

	degraded      = "causeway_engine_degraded_ratio"
	degradedMoved = "causeway_engine_degraded_moved_ratio"
)

func pick(metric, matchers string) string { return metric + "{" + matchers + "}" }

// aggregate applies an operator such as sum by the labels, or over all series without any.
func aggregate(operator, by, expr string) string {
	if by == "" {
		return fmt.Sprintf("%s(%s)", operator, expr)
	}
	return fmt.Sprintf("%s by (%s) (%s)", operator, by, expr)
}

func sum(by, metric string) string { return aggregate("sum", by, pick(metric, observed)) }

func highest(by, metric, matchers string) string { return aggregate("max", by, pick(metric, matchers)) }

func rate(by, counter, matchers string) string {
	return rateOver("$__rate_interval", by, counter, matchers)
}

func rateOver(window, by, counter, matchers string) string {
	return aggregate("sum", by, fmt.Sprintf("rate(%s[%s])", pick(counter, matchers), window))
}

func quantile(q float64, by, histogram, matchers string) string {
	return quantileOver("$__rate_interval", q, by, histogram, matchers)
}

// quantileOver leaves out what had no observation: its quantile is NaN.
func quantileOver(window string, q float64, by, histogram, matchers string) string {
	if by != "" {
		by += ", "
	}
	return fmt.Sprintf("histogram_quantile(%g, %s) >= 0", q, rateOver(window, by+"le", histogram+"_bucket", matchers))
}

func failures(by, matchers string) string { return failuresOver("$__rate_interval", by, matchers) }

// failuresOver is the share of requests that failed. It is 0, not absent, where none has.
func failuresOver(window, by, matchers string) string {
	all := rateOver(window, by, requests, matchers)
	return fmt.Sprintf("(%s or 0 * %s)\n/ (%s > 0)", rateOver(window, by, requests, matchers+`, result="failure"`), all, all)
}

// ofLeader leaves out the standbys' series.
func ofLeader(metric string) string {
	return aggregate("max", "observer", pick(metric, observed)+" and on (observer, job, instance) causeway_engine_leading == 1")
}

// newFailovers counts the moves of one step. increase() would miss the first, with which a series begins.
func newFailovers(matchers string) string {
	total := pick("causeway_engine_failovers_total", matchers)
	return fmt.Sprintf("sum by (observer, service, from, to, cause) (\n  %[1]s - (%[1]s offset $__interval or %[1]s * 0)\n) > 0", total)
}
