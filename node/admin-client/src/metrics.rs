//! Reads the metrics of a node.

/// A line of the text format of Prometheus.
pub struct Series<'a> {
    /// The metric.
    pub name: &'a str,
    /// Its value.
    pub value: f64,
    labels: &'a str,
}

impl<'a> Series<'a> {
    /// All of a text. The labels of nodes are names and ids: none has a space, a comma or a quote.
    pub fn all(text: &'a str) -> impl Iterator<Item = Self> {
        text.lines().filter_map(|line| {
            let (series, value) = line.split_once(' ')?;
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            Some(Self { name, value: value.parse().ok()?, labels })
        })
    }

    /// The value of a label.
    pub fn label(&self, wanted: &str) -> Option<&'a str> {
        let mut pairs = self.labels.split([',', '}']).filter_map(|pair| pair.split_once('='));
        pairs.find(|(name, _)| *name == wanted).map(|(_, value)| value.trim_matches('"'))
    }
}
