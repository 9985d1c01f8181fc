//go:build !hashicorpmetrics

package main

// The library has used this metrics package until v1.7.1. Metrics are discarded, but each one is a chance to stall.

import "github.com/armon/go-metrics"

type metricsSink struct{ metrics.BlackholeSink }

func installMetricsSink() {
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: 1}, &metricsSink{})
	must(err)
}

func (*metricsSink) SetGaugeWithLabels([]string, float32, []metrics.Label)    { maybeStall() }
func (*metricsSink) IncrCounterWithLabels([]string, float32, []metrics.Label) { maybeStall() }
func (*metricsSink) AddSampleWithLabels([]string, float32, []metrics.Label)   { maybeStall() }
