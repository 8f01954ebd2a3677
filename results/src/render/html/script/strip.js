// The timeline: faults as bands, message counts as bars, and evidence as red markers.

const [BAND_PX, CHART_PX, BIN_PX, EDGE_PX] = [15, 38, 4, 14];

class Strip {
  constructor(run, state, goTo) {
    Object.assign(this, { run, state, box: $("strip"), end: Math.max(run.time.at(-1), 1000) });
    this.kinds = [...new Set(run.faults.map((fault) => fault.kind))];
    this.floor = 8 + this.kinds.length * BAND_PX + CHART_PX;
    const { box } = this;
    box.onpointerdown = (event) => {
      this.grip = event.clientX;
      box.setPointerCapture(event.pointerId);
    };
    box.onpointermove = (event) => box.hasPointerCapture(event.pointerId) && this.mark(event.clientX);
    box.onpointerup = ({ clientX }) => {
      if (Math.abs(clientX - this.grip) < 6) goTo(this.timeAt(clientX));
      else this.zoom(this.timeAt(Math.min(this.grip, clientX)), this.timeAt(Math.max(this.grip, clientX)));
    };
    box.onkeydown = ({ key }) => {
      const [now, span] = [run.time[state.step], this.to - this.from];
      const half = { "+": span / 4, "=": span / 4, "-": span }[key];
      if (half) this.zoom(now - half, now + half);
      if (key === "ArrowRight") goTo(now + span / 50);
      if (key === "ArrowLeft") goTo(run.time[Math.max(0, rank(run.time, now - span / 50) - 1)]);
    };
    $("whole").onclick = () => this.zoom(0, this.end);
    this.zoom(0, this.end);
  }

  x(time) {
    return clamp(EDGE_PX + ((time - this.from) / (this.to - this.from)) * (this.width - 2 * EDGE_PX), -9, this.width + 9);
  }

  timeAt(x) {
    return this.from + ((x - EDGE_PX) / (this.width - 2 * EDGE_PX)) * (this.to - this.from);
  }

  zoom(from, to) {
    this.from = clamp(from, 0, this.end - 1000);
    this.to = clamp(to, this.from + 1000, this.end);
    $("whole").hidden = this.from === 0 && this.to === this.end;
    this.draw();
  }

  draw() {
    this.width = this.box.clientWidth;
    this.marks = svg("g", {});
    const legend = [["client", "client"], ["soft", "inter-node"], ["nemesis", "dropped"]];
    const words = legend.map(([style, text]) => svg("tspan", { class: style, dx: 8 }, text));
    this.box.replaceChildren(svg("svg", { width: this.width, height: this.floor + 20, "aria-hidden": true },
      this.bands(), this.rounds(), this.traffic(), this.ticks(), this.marks,
      label(EDGE_PX, this.floor - CHART_PX + 10, ["messages:", words], "halo soft")));
    this.mark();
  }

  bands() {
    return this.run.faults.map(({ kind, text, begin_us, end_us }) => {
      const [left, right] = [this.x(begin_us), this.x(end_us ?? this.end)];
      const y = 6 + this.kinds.indexOf(kind) * BAND_PX;
      return svg("g", {}, svg("title", {}, text), rect(left, y, right - left, BAND_PX - 1, "band"),
        rect(left, y, 1.5, BAND_PX - 1, "solid nemesis"), label(Math.max(left, 0) + 4, y + 11, fitted(text, right - left - 4), "nemesis"));
    });
  }

  /** Draws the start of each round, with its number if there is room. */
  rounds() {
    const starts = this.run.rounds.length > 1 ? this.run.rounds : [];
    return starts.map((start, at) => {
      const [left, right] = [this.x(start), this.x(starts[at + 1] ?? this.end)];
      const name = [`round ${at + 1}`, `${at + 1}`].find((text) => fitted(text, right - left - 4) === text);
      return [path(`M${left} 0V${this.floor}`, "soft dashed"), name && label(left + 3, this.floor - CHART_PX + 22, name, "halo soft")];
    });
  }

  traffic() {
    const { run } = this;
    const bins = Array.from({ length: Math.ceil(this.width / BIN_PX) }, () => [0, 0, 0]);
    for (let message = 0; message < run.sent.length; message++) {
      const bin = bins[Math.floor(this.x(run.time[run.sent[message]]) / BIN_PX)];
      if (bin) bin[isLost(run, message) ? 2 : isOfClient(run, message) ? 0 : 1]++;
    }
    const sum = (counts) => counts.reduce((a, b) => a + b, 0);
    const scale = (CHART_PX - 16) / Math.max(1, ...bins.map(sum));
    return ["client", "soft", "nemesis"].map((style, layer) => {
      const bars = bins.map((bin, at) => `M${(at + 0.5) * BIN_PX} ${this.floor - sum(bin.slice(0, layer)) * scale}v${-bin[layer] * scale}`);
      return svg("g", { opacity: layer === 1 ? 0.45 : 0.85 }, path(bars.join(""), style, BIN_PX - 1));
    });
  }

  ticks() {
    const least = ((this.to - this.from) * 110) / this.width;
    const gap = [1, 2, 5, 10].map((factor) => factor * 10 ** Math.floor(Math.log10(least))).find((one) => one >= least);
    const ticks = [];
    for (let time = Math.ceil(this.from / gap) * gap; this.x(time) < this.width - 40; time += gap) {
      ticks.push(path(`M${this.x(time)} ${this.floor}v12`, "faint"), label(this.x(time) + 3, this.floor + 14, `${time / 1e6} s`, "soft"));
    }
    return ticks;
  }

  /** Draws markers for the evidence, the selected time, and both ends of a drag in progress. */
  mark(dragged) {
    const { run, state } = this;
    const pin = (x, style) => path(`M${x - 4} 1h8l-4 5zm4 5V${this.floor}`, style, 1.3);
    const now = run.time[state.step];
    const evidence = [...state.evidence].map((message) => pin(this.x(run.time[run.sent[message]]), "evidence"));
    this.marks.replaceChildren(...evidence, pin(this.x(now), ""), ...(dragged ? [this.grip, dragged].map((x) => pin(x, "client")) : []));
    filled(this.box, { "aria-valuemin": 0, "aria-valuemax": seconds(this.end), "aria-valuenow": seconds(now) }, []);
  }
}
