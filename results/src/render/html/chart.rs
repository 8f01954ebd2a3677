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
const GRID_OPACITY: f64 = 0.25;
/// The factor by which a linear axis extends beyond the largest value.
const HEADROOM: f64 = 1.1;
/// Maximum number of labels on an axis.
const MAX_LABELS: usize = 7;

type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;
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
        let range = 0.0..self.max_value() * HEADROOM;
        let svg = render_svg(|area| self.draw(area, range.clone(), range));
        figure(self.title, &svg, &self.legend())
    }

    /// Renders the chart with a logarithmic axis over `range`, whose ends must be positive.
    pub(super) fn logarithmic(&self, range: Range<f64>) -> Markup {
        let svg = render_svg(|area| self.draw(area, range.clone().log_scale(), range));
        figure(self.title, &svg, &self.legend())
    }

    /// Returns the largest value of any series, but at least 1.
    fn max_value(&self) -> f64 {
        let mut max: f64 = 1.0;
        for series in &self.series {
            for (_, value) in series.runs.iter().flatten() {
                max = max.max(*value);
            }
        }
        max
    }

    fn legend(&self) -> Markup {
        html! {
            @for series in &self.series {
                (legend_entry(&series.name, series.colour, 1.0))
            }
            @for spans in self.spans {
                (legend_entry(&spans.name, spans.colour, 2.0 * SPAN_OPACITY))
            }
        }
    }

    fn draw<Y>(&self, area: &Area<'_>, y_axis: Y, y_range: Range<f64>) -> DrawResult
    where
        Y: AsRangedCoord<Value = f64, CoordDescType: ValueFormatter<f64>>,
    {
        let mut chart = builder(area).build_cartesian_2d(self.seconds.clone(), y_axis)?;

        for spans in self.spans {
            let style = spans.colour.mix(SPAN_OPACITY).filled();
            for span in &spans.ranges {
                let corners = [(span.start, y_range.start), (span.end, y_range.end)];
                chart.draw_series([Rectangle::new(corners, style)])?;
            }
        }

        chart
            .configure_mesh()
            .x_labels(MAX_LABELS)
            .y_labels(MAX_LABELS)
            .x_desc("time (s)")
            .y_desc(self.y_label)
            .x_label_formatter(&format_tick)
            .y_label_formatter(&format_tick)
            .max_light_lines(0)
            .bold_line_style(GREY.mix(GRID_OPACITY))
            .axis_style(GREY)
            .draw()?;

        for series in &self.series {
            if self.has_lines {
                let style = series.colour.stroke_width(2);
                for run in &series.runs {
                    chart.draw_series(LineSeries::new(run.iter().copied(), style))?;
                }
            }
            let dots = self.dots(series, &|point| chart.backend_coord(&point));
            chart.draw_series(dots)?;
        }
        Ok(())
    }

    /// Returns the dots for the points that are not part of a line, at most one per `POINT_CELL`.
    fn dots(
        &self,
        series: &Series,
        to_pixel: &dyn Fn((f64, f64)) -> (i32, i32),
    ) -> Vec<Circle<(f64, f64), i32>> {
        let mut occupied_cells = BTreeSet::new();
        let mut dots = Vec::new();
        for run in &series.runs {
            if self.has_lines && run.len() > 1 {
                continue;
            }
            for &point in run {
                let (x, y) = to_pixel(point);
                let is_first_in_cell = occupied_cells.insert((x / POINT_CELL, y / POINT_CELL));
                if is_first_in_cell {
                    dots.push(Circle::new(point, 2, series.colour.filled()));
                }
            }
        }
        dots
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

/// A chart of stacked bars.
pub(super) struct BarChart<'a> {
    pub(super) title: &'a str,
    pub(super) x_label: &'a str,
    pub(super) y_label: &'a str,
    /// The name and the colour of each layer, starting at the bottom.
    pub(super) layers: &'a [(&'a str, Colour)],
    pub(super) bars: Vec<Bar>,
}

/// One bar of a [`BarChart`].
pub(super) struct Bar {
    pub(super) label: String,
    /// The height of each layer.
    pub(super) counts: Vec<u64>,
}

impl BarChart<'_> {
    /// Renders the chart. It has a legend only if there are several layers.
    pub(super) fn render(&self) -> Markup {
        let svg = render_svg(|area| self.draw(area));
        let legend = html! {
            @if self.layers.len() > 1 {
                @for (name, colour) in self.layers { (legend_entry(name, *colour, 1.0)) }
            }
        };
        figure(self.title, &svg, &legend)
    }

    fn draw(&self, area: &Area<'_>) -> DrawResult {
        const HALF_WIDTH: f64 = 0.4;
        const MAX_Y_STEPS: u64 = 5;

        let max_height = self
            .bars
            .iter()
            .map(|bar| bar.counts.iter().sum())
            .fold(1, u64::max);
        // Integer axes of `plotters` overflow if there are no minor grid lines.
        let x_range = -0.6..self.bars.len() as f64 - 0.4;
        let y_range = 0.0..max_height as f64 * HEADROOM;
        let mut chart = builder(area).build_cartesian_2d(x_range, y_range)?;

        chart
            .configure_mesh()
            .disable_x_mesh()
            .x_labels(MAX_LABELS.min(self.bars.len() + 1))
            .x_label_formatter(&|position| self.label_at(*position))
            .y_labels(max_height.min(MAX_Y_STEPS) as usize + 1)
            .y_label_formatter(&format_tick)
            .x_desc(self.x_label)
            .y_desc(self.y_label)
            .max_light_lines(0)
            .bold_line_style(GREY.mix(GRID_OPACITY))
            .axis_style(GREY)
            .draw()?;

        for (index, bar) in self.bars.iter().enumerate() {
            let center = index as f64;
            let mut bottom = 0.0;
            for (&count, (_, colour)) in bar.counts.iter().zip(self.layers) {
                if count == 0 {
                    continue;
                }
                let top = bottom + count as f64;
                let corners = [(center - HALF_WIDTH, bottom), (center + HALF_WIDTH, top)];
                chart.draw_series([Rectangle::new(corners, colour.filled())])?;
                bottom = top;
            }
        }
        Ok(())
    }

    /// Returns the label of the bar that is centered at `position`, or an empty string.
    fn label_at(&self, position: f64) -> String {
        let is_index = position >= 0.0 && position.fract() == 0.0;
        match self.bars.get(position as usize) {
            Some(bar) if is_index => bar.label.clone(),
            _ => String::new(),
        }
    }
}

fn builder<'a, 'b>(area: &'a Area<'b>) -> ChartBuilder<'a, 'a, SVGBackend<'b>> {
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

/// Returns the SVG document that `draw` fills.
fn render_svg(draw: impl FnOnce(&Area<'_>) -> DrawResult) -> String {
    let mut svg = String::new();
    // Drawing into a string cannot fail. The document is complete once the area is dropped.
    let _ = draw(&SVGBackend::with_string(&mut svg, SIZE).into_drawing_area());
    svg
}

/// Renders a titled SVG with a legend.
fn figure(title: &str, svg: &str, legend: &Markup) -> Markup {
    html! {
        figure.chart {
            figcaption { (title) }
            div role="img" aria-label=(title) { (PreEscaped(svg)) }
            p.legend { (legend) }
        }
    }
}

/// Renders a sample of a colour, followed by its meaning.
fn legend_entry(name: &str, colour: Colour, opacity: f64) -> Markup {
    const MAX_NAME_CHARS: usize = 30;

    let RGBColor(red, green, blue) = colour;
    html! {
        span {
            i style=(format!("background:rgb({red} {green} {blue} / {opacity})")) {}
            (escape_and_truncate_end(name, MAX_NAME_CHARS))
        }
    }
}
