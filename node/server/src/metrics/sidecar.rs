//! The metrics of `stator-node sidecar`. `docs/guides/sidecar.md` lists them. None names a table: every pod may read them.

use prometheus::{
    Encoder as _, Histogram, IntCounter, IntCounterVec, IntGauge, Opts, Registry, TextEncoder,
};
use stator_sidecar::{Destination, Failure, Noted, Source, Usage};

use super::{counter, gauge, histogram, signed};

/// Upper bounds in seconds.
const AGES: &[f64] = &[0.01, 0.1, 1.0, 10.0, 60.0, 300.0, 600.0, 3_600.0];

/// See the module.
pub(crate) struct SidecarMetrics {
    registry: Registry,
    answers: [IntCounter; 6],
    age: Histogram,
    sent: IntCounterVec,
    hedged: IntCounter,
    unknown_writes: IntCounter,
    invalidations: IntCounter,
    entries: IntGauge,
    bytes: IntGauge,
    streams: IntGauge,
}

impl SidecarMetrics {
    pub(crate) fn new() -> prometheus::Result<Self> {
        let registry = super::new_registry()?;
        let family = |name: &str, help: &str, labels: &[&str]| {
            let family = IntCounterVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(family.clone())).map(|()| family)
        };
        let answers = family(
            "stator_sidecar_answers_total",
            "Answers, by where they come from.",
            &["source"],
        )?;
        let sources = ["passed", "miss", "shared", "hit", "doubtful", "stale"];
        Ok(Self {
            answers: sources.map(|source| answers.with_label_values(&[source])),
            age: histogram(
                &registry,
                "stator_sidecar_answer_age_seconds",
                "The age of answers from the cache.",
                AGES,
            )?,
            sent: family(
                "stator_sidecar_sent_total",
                "Tries to send a request to the cluster.",
                &["to", "result"],
            )?,
            hedged: counter(
                &registry,
                "stator_sidecar_hedged_reads_total",
                "Slow reads that were sent a second time.",
            )?,
            unknown_writes: counter(
                &registry,
                "stator_sidecar_unknown_writes_total",
                "Writes that got no answer, and may have been done.",
            )?,
            invalidations: counter(
                &registry,
                "stator_sidecar_invalidations_total",
                "Changes that leaders have reported.",
            )?,
            entries: gauge(&registry, "stator_sidecar_cache_entries", "Answers in the cache.")?,
            bytes: gauge(&registry, "stator_sidecar_cache_bytes", "Bytes of the cache.")?,
            streams: gauge(&registry, "stator_sidecar_streams", "Open streams of invalidations.")?,
            registry,
        })
    }

    pub(crate) fn answered(&self, source: Source) {
        let [passed, miss, shared, hit, doubtful, stale] = &self.answers;
        let counter = match source {
            Source::Passed => passed,
            Source::Miss => miss,
            Source::Shared => shared,
            Source::Hit(_) => hit,
            Source::Doubtful(_) => doubtful,
            Source::Stale(_) => stale,
        };
        counter.inc();
        source.age().into_iter().for_each(|age| self.age.observe(age.as_secs_f64()));
    }

    pub(crate) fn sent(&self, to: &Destination, failure: Option<Failure>) {
        let to = if *to == Destination::Endpoint { "endpoint" } else { "node" };
        let result = match failure {
            None => "answered",
            Some(Failure::NotSent) => "not_sent",
            Some(Failure::Lost) => "lost",
        };
        self.sent.with_label_values(&[to, result]).inc();
    }

    pub(crate) fn note(&self, what: &Noted) {
        match *what {
            Noted::Hedged => self.hedged.inc(),
            Noted::WriteUnknown => self.unknown_writes.inc(),
            Noted::Invalidated(count) => self.invalidations.inc_by(count as u64),
            Noted::Unanswered(_) | Noted::Left(_) => {}
        }
    }

    /// All of them, in the text format.
    pub(crate) fn to_text(&self, usage: Usage) -> prometheus::Result<Vec<u8>> {
        self.entries.set(signed(usage.entries as u64));
        self.bytes.set(signed(usage.bytes));
        self.streams.set(signed(usage.streams as u64));
        let mut text = Vec::new();
        TextEncoder::new().encode(&self.registry.gather(), &mut text)?;
        Ok(text)
    }
}
