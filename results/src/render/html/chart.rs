//! Draws charts as inline SVG with `plotters`. Titles and legends are HTML, so that they can wrap.
//! The colours are legible on both the light and the dark theme.

use std::collections::BTreeSet;
use std::ops::Range;

use checker::Verdict;
use maud::{Markup, PreEscaped, html};
use plotters::coord::Shift;
use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::prelude::*;

use crate::quote::escape_and_truncate_end;

pub(super) type Colour = RGBColor;

pub(super) const BLUE: Colour = RGBColor(0x3b, 0x82, 0xd6);
pub(super) const ORANGE: Colour = RGBColor(0xe0, 0x92, 0x00);
pub(super) const RED: Colour = RGBColor(0xdd, 0x45, 0x3a);
pub(super) const GREEN: Colour = RGBColor(0x2e, 0x9e, 0x5b);
pub(super) const PURPLE: Colour = RGBColor(0x9b, 0x6b, 0xd3);
pub(super) const GREY: Colour = RGBColor(0x88, 0x8f, 0x99);

/// The size of a chart in SVG units, which are about one pixel at desktop width.
const SIZE: (u32, u32) = (600, 270);
/// The side of the square within which only one point of a series is drawn. This bounds the size of
/// a scatter plot, and keeps every outlier.
const POINT_CELL: i32 = 3;
const SPAN_OPACITY: f64 = 0.17;

type DrawResult = Result<(), DrawingAreaErrorKind<std::io::Error>>;

/// A named set of `(seconds, value)` points.
pub(super) struct Series {
    pub(super) name: String,
    pub(super) colour: Colour,
    /// Runs of points. Points in one run are joined by a line if the chart has lines.
    pub(super) runs: Vec<Vec<(f64, f64)>>,
}

/// Shaded intervals of time, in seconds.
pub(super) struct Spans {
    pub(super) name: String,
    pub(super) colour: Colour,
    pub(super) ranges: Vec<Range<f64>>,
}

/// A chart of values over time.
pub(super) struct TimeChart<'a> {
    pub(super) title: &'a str,
    pub(super) y_label: &'a str,
    pub(super) seconds: Range<f64>,
    pub(super) spans: &'a [Spans],
    pub(super) series: Vec<Series>,
    pub(super) has_lines: bool,
}

impl TimeChart<'_> {
    /// Renders the chart with a linear axis that starts at zero.
    pub(super) fn linear(&self) -> Markup {
        let top = self.values().fold(1.0, f64::max);
        self.figure(|area| self.draw(area, 0.0..top * 1.1, 0.0..top * 1.1))
    }

    /// Renders the chart with a logarithmic axis over `range`, whose ends must be positive.
    pub(super) fn logarithmic(&self, range: Range<f64>) -> Markup {
        self.figure(|area| self.draw(area, range.clone().log_scale(), range))
    }

    fn values(&self) -> impl Iterator<Item = f64> {
        let points = self
            .series
            .iter()
            .flat_map(|series| series.runs.iter().flatten());
        points.map(|(_, value)| *value)
    }

    fn figure(
        &self,
        draw: impl FnOnce(&DrawingArea<SVGBackend<'_>, Shift>) -> DrawResult,
    ) -> Markup {
        let series = self.series.iter().map(|it| (&*it.name, it.colour, 1.0));
        let spans = self
            .spans
            .iter()
            .map(|it| (&*it.name, it.colour, 2.0 * SPAN_OPACITY));
        figure(self.title, series.chain(spans), draw)
    }

    fn draw<Y>(
        &self,
        area: &DrawingArea<SVGBackend<'_>, Shift>,
        y: Y,
        ends: Range<f64>,
    ) -> DrawResult
    where
        Y: AsRangedCoord<Value = f64, CoordDescType: ValueFormatter<f64>>,
    {
        let mut chart = builder(area).build_cartesian_2d(self.seconds.clone(), y)?;
        for Spans { colour, ranges, .. } in self.spans {
            let style = colour.mix(SPAN_OPACITY).filled();
            let corners = ranges
                .iter()
                .map(|it| [(it.start, ends.start), (it.end, ends.end)]);
            chart.draw_series(corners.map(|corners| Rectangle::new(corners, style)))?;
        }
        let mut mesh = chart.configure_mesh();
        mesh.x_labels(7)
            .y_labels(7)
            .x_desc("time (s)")
            .y_desc(self.y_label);
        mesh.x_label_formatter(&format_tick)
            .y_label_formatter(&format_tick);
        mesh.max_light_lines(0)
            .bold_line_style(GREY.mix(0.25))
            .axis_style(GREY)
            .draw()?;
        for Series { colour, runs, .. } in &self.series {
            for run in runs.iter().filter(|_| self.has_lines) {
                chart.draw_series(LineSeries::new(run.iter().copied(), colour.stroke_width(2)))?;
            }
            let mut occupied = BTreeSet::new();
            let is_alone = |point: &&(f64, f64)| {
                let (x, y) = chart.backend_coord(point);
                occupied.insert((x / POINT_CELL, y / POINT_CELL))
            };
            let marked = runs.iter().filter(|run| !self.has_lines || run.len() == 1);
            let points: Vec<_> = marked.flatten().filter(is_alone).collect();
            chart.draw_series(
                points
                    .iter()
                    .map(|at| Circle::new(**at, 2, colour.filled())),
            )?;
        }
        Ok(())
    }
}

/// Returns the colour of a verdict in charts.
pub(super) fn verdict_colour(verdict: Verdict) -> Colour {
    match verdict {
        Verdict::Valid => GREEN,
        Verdict::Unknown => ORANGE,
        Verdict::Invalid => RED,
    }
}

/// Renders a bar chart. Each bar has a label and one count for each of `layers`, which are stacked
/// from the bottom. `axes` holds the descriptions of the x and the y axis.
pub(super) fn bar_chart(
    title: &str,
    axes: [&str; 2],
    layers: &[(&str, Colour)],
    bars: &[(String, Vec<u64>)],
) -> Markup {
    const MAX_LABELS: usize = 7;
    let legend = layers.iter().filter(|_| layers.len() > 1);
    figure(
        title,
        legend.map(|(name, colour)| (*name, *colour, 1.0)),
        |area| {
            let top = bars
                .iter()
                .map(|(_, counts)| counts.iter().sum())
                .fold(1, u64::max);
            // Integer axes of `plotters` overflow if there are no minor grid lines.
            let x = -0.6..bars.len() as f64 - 0.4;
            let mut chart = builder(area).build_cartesian_2d(x, 0.0..top as f64 * 1.1)?;
            let label = |x: &f64| match bars
                .get(*x as usize)
                .filter(|_| *x >= 0.0 && x.fract() == 0.0)
            {
                Some((label, _)) => label.clone(),
                None => String::new(),
            };
            let mut mesh = chart.configure_mesh();
            mesh.disable_x_mesh()
                .x_labels(MAX_LABELS.min(bars.len() + 1))
                .x_label_formatter(&label);
            mesh.y_labels(top.min(5) as usize + 1)
                .y_label_formatter(&format_tick)
                .x_desc(axes[0])
                .y_desc(axes[1]);
            mesh.max_light_lines(0)
                .bold_line_style(GREY.mix(0.25))
                .axis_style(GREY)
                .draw()?;
            for (x, (_, counts)) in (0_u32..).zip(bars) {
                let (x, mut bottom) = (f64::from(x), 0.0);
                let stack = counts.iter().zip(layers).filter(|(count, _)| **count > 0);
                chart.draw_series(stack.map(|(count, (_, colour))| {
                    let count = *count as f64;
                    bottom += count;
                    Rectangle::new(
                        [(x - 0.4, bottom - count), (x + 0.4, bottom)],
                        colour.filled(),
                    )
                }))?;
            }
            Ok(())
        },
    )
}

fn builder<'a, 'b>(
    area: &'a DrawingArea<SVGBackend<'b>, Shift>,
) -> ChartBuilder<'a, 'a, SVGBackend<'b>> {
    let mut builder = ChartBuilder::on(area);
    builder.margin(2).margin_top(10).margin_right(22);
    builder.x_label_area_size(48).y_label_area_size(78);
    builder
}

/// Formats an axis label without trailing zeros, and abbreviates thousands and millions.
fn format_tick(value: &f64) -> String {
    let (scaled, suffix) = match value.abs() {
        1e6.. => (value / 1e6, "M"),
        1e4.. => (value / 1e3, "k"),
        _ => (*value, ""),
    };
    let digits = format!("{scaled:.4}");
    format!(
        "{}{suffix}",
        digits.trim_end_matches('0').trim_end_matches('.')
    )
}

/// Renders a titled SVG with a legend, whose entries are a name, a colour and an opacity.
fn figure<'a>(
    title: &str,
    legend: impl Iterator<Item = (&'a str, Colour, f64)>,
    draw: impl FnOnce(&DrawingArea<SVGBackend<'_>, Shift>) -> DrawResult,
) -> Markup {
    let mut svg = String::new();
    // Drawing into a string cannot fail. The document is complete once the area is dropped.
    let _ = draw(&SVGBackend::with_string(&mut svg, SIZE).into_drawing_area());
    html! {
        figure.chart {
            figcaption { (title) }
            div role="img" aria-label=(title) { (PreEscaped(svg)) }
            p.legend {
                @for (name, RGBColor(red, green, blue), opacity) in legend {
                    span {
                        i style=(format!("background:rgb({red} {green} {blue} / {opacity})")) {}
                        (escape_and_truncate_end(name, 30))
                    }
                }
            }
        }
    }
}
