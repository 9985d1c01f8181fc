//go:build hashicorpmetrics

package main

// The library has used this metrics package since v1.7.2. Metrics are discarded, but each one is a chance to stall.

import "github.com/hashicorp/go-metrics"

type metricsSink struct{ metrics.BlackholeSink }

func installMetricsSink() {
	_, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: 1}, &metricsSink{})
	must(err)
}

func (*metricsSink) SetGaugeWithLabels([]string, float32, []metrics.Label)    { maybeStall() }
func (*metricsSink) IncrCounterWithLabels([]string, float32, []metrics.Label) { maybeStall() }
func (*metricsSink) AddSampleWithLabels([]string, float32, []metrics.Label)   { maybeStall() }
