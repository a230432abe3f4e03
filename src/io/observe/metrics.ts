/** Implements `Metrics` with prom-client. It uses a private registry, because dependencies share the global one. */
import { Counter, collectDefaultMetrics, Gauge, Histogram, type Metric, Registry } from 'prom-client';
import { limits } from '../../domain/limits.ts';
import {
	type CounterName,
	type GaugeName,
	type HistogramName,
	type LabelArguments,
	METRICS,
	type MetricName,
} from '../../ports/metric-catalogue.ts';
import type { Metrics } from '../../ports/metrics.ts';
import { LOOP_RESOLUTION_MS } from './loop-delay.ts';

/** 1 ms to 30 min: from a signature check to the proof of a full partition. */
const BUCKETS_SECONDS = [0.001, 0.005, 0.02, 0.1, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800];

type Labels = Readonly<Record<string, string>>;

export interface NodeMetrics extends Metrics {
	/** For libraries that register metrics of their own. */
	readonly registry: Registry;
	/** Removes all series of a gauge. */
	clear(name: GaugeName): void;
	/** All metrics in the Prometheus text format. */
	text(): Promise<string>;
}

export function createMetrics(): NodeMetrics {
	const registry = new Registry();
	collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LOOP_RESOLUTION_MS });
	return new PrometheusMetrics(registry);
}

interface Family<T extends Metric> {
	readonly metric: T;
	readonly series: Set<string>;
}

/** Without the metrics of the process. */
export class PrometheusMetrics implements NodeMetrics {
	readonly registry: Registry;
	readonly #counters = new Map<string, Family<Counter>>();
	readonly #gauges = new Map<string, Family<Gauge>>();
	readonly #histograms = new Map<string, Family<Histogram>>();

	constructor(registry: Registry = new Registry()) {
		this.registry = registry;
	}

	count<N extends CounterName>(name: N, ...[labels]: LabelArguments<N>): void {
		const family = this.#family(this.#counters, name, (config) => new Counter(config));
		family.metric.inc(bounded(family, labels), 1);
	}

	gauge<N extends GaugeName>(name: N, value: number, ...[labels]: LabelArguments<N>): void {
		const family = this.#family(this.#gauges, name, (config) => new Gauge(config));
		family.metric.set(bounded(family, labels), value);
	}

	observe<N extends HistogramName>(name: N, seconds: number, ...[labels]: LabelArguments<N>): void {
		const family = this.#family(
			this.#histograms,
			name,
			(config) => new Histogram({ ...config, buckets: BUCKETS_SECONDS }),
		);
		family.metric.observe(bounded(family, labels), seconds);
	}

	clear(name: GaugeName): void {
		this.#gauges.get(name)?.metric.reset();
		this.#gauges.get(name)?.series.clear();
	}

	text(): Promise<string> {
		return this.registry.metrics();
	}

	#family<T extends Metric>(
		families: Map<string, Family<T>>,
		name: MetricName,
		make: (config: { name: string; help: string; labelNames: string[]; registers: Registry[] }) => T,
	): Family<T> {
		return families.getOrInsertComputed(name, () => {
			const { help, labels } = METRICS[name];
			const metric = make({ name, help, labelNames: Object.keys(labels), registers: [this.registry] });
			return { metric, series: new Set() };
		});
	}
}

/** Maps new label values to `other` above the series limit, so that a peer cannot exhaust memory through labels. */
function bounded(family: Family<Metric>, labels: Labels = {}): Labels {
	const key = Object.values(labels).join('\0');
	if (family.series.has(key)) return labels;
	if (family.series.size < limits.metricSeries) {
		family.series.add(key);
		return labels;
	}
	return Object.fromEntries(Object.keys(labels).map((name) => [name, 'other']));
}
