// The space-time diagram. Only visible rows are rendered, so scrolling stays fast in long runs.

const [ROW_PX, HEAD_PX, MARGIN_PX, COLUMN_PX] = [24, 28, 64, 44];

class Diagram {
  constructor(run, state, choose) {
    Object.assign(this, { run, state, choose, box: $("diagram"), sheet: html("div", {}) });
    this.box.append(this.sheet);
    this.box.onscroll = () => this.draw();
  }

  /** Scrolls to the selected step if it is not visible, and redraws. */
  reveal() {
    const { box, state } = this;
    this.sheet.style.height = `${Math.max(box.clientHeight, HEAD_PX + state.rows.steps.length * ROW_PX)}px`;
    const y = rowOf(state.rows, state.step) * ROW_PX;
    if (y < box.scrollTop || y + ROW_PX + HEAD_PX > box.scrollTop + box.clientHeight) box.scrollTop = y - box.clientHeight / 2;
    this.draw();
  }

  x(column) {
    return Math.round(MARGIN_PX + ((column + 0.5) * (this.width - MARGIN_PX)) / this.run.columns.length) + 0.5;
  }

  /** Returns the vertical center of a step's row, clamped so that long arrows stay cheap to draw. */
  y(step) {
    return clamp(HEAD_PX + (rowOf(this.state.rows, step) + 0.5) * ROW_PX - this.top, -2000, 3000);
  }

  draw() {
    const { run, state, box } = this;
    const height = box.clientHeight;
    this.top = box.scrollTop;
    this.width = Math.max(box.clientWidth, MARGIN_PX + run.columns.length * Math.max(COLUMN_PX, ...run.columns.map((name) => 6 * name.length)));
    const steps = state.rows.steps.slice(Math.floor(this.top / ROW_PX), Math.ceil((this.top + height) / ROW_PX));
    const open = steps.filter((step) => !state.rows.folds.has(step));
    const messages = [...new Set(open.map((step) => messageAt(run, step)))].filter((message) => message >= 0);
    const picture = svg("g", { "aria-hidden": true, "pointer-events": "none" },
      this.lifelines(open),
      messages.map((message) => this.arrows(message)),
      steps.map((step) => this.caption(step)),
      rect(0, 0, this.width, HEAD_PX, "paper"),
      path(`M0 ${HEAD_PX - 0.5}H${this.width}`, "faint"),
      label(MARGIN_PX - 6, 18, "seconds", "soft", "end"),
      run.columns.map((name, column) => label(this.x(column), 18, name, "", "middle")));
    this.sheet.replaceChildren(svg("svg", { width: this.width, height, role: "none" }, steps.map((step) => this.row(step)), picture));
    const chosen = state.rows.steps[rowOf(state.rows, state.step)];
    box.setAttribute("aria-activedescendant", steps.includes(chosen) ? `step-${chosen}` : "");
  }

  folded(step) {
    const fold = this.state.rows.folds.get(step);
    const what = fold?.messages ? counted(fold.messages, "message") : "other events";
    return fold && `${what}, ${duration(this.run.time[fold.last] - this.run.time[step])}`;
  }

  row(step) {
    const { run, state } = this;
    const [y, fold, row] = [this.y(step) - ROW_PX / 2, this.folded(step), rowOf(state.rows, step)];
    const [isChosen, isEvidence] = [row === rowOf(state.rows, state.step), !fold && state.evidence.has(messageAt(run, step))];
    const attributes = {
      id: `step-${step}`, role: "option", "aria-selected": isChosen, onclick: () => this.choose(step),
      "aria-posinset": row + 1, "aria-setsize": state.rows.steps.length,
      "aria-label": fold ? `Collapsed: ${fold}` : `${isEvidence ? "Evidence. " : ""}${seconds(run.time[step])} s, ${described(run, step)}`,
    };
    const ground = fold ? rect(MARGIN_PX, y + 3, this.width, ROW_PX - 6, "fold")
      : rect(0, y, this.width, ROW_PX, isEvidence ? "evidence" : isChosen ? "chosen" : "");
    return svg("g", attributes, ground, isChosen && rect(0, y, 4, ROW_PX, "solid client"));
  }

  /** Draws lifelines: none for a killed node, dashed for a paused one, tinted on a partition's minority side. */
  lifelines(steps) {
    const lines = { soft: "", "nemesis dashed": "" };
    const tints = [];
    for (const step of steps) {
      const active = this.run.faults.filter((fault) => isActive(fault, this.run.time[step]));
      const affected = (state) => active.filter((fault) => fault.process_state === state).flatMap((fault) => fault.nodes);
      const [dead, paused, cutOff] = [affected("down"), affected("paused"), active.flatMap((fault) => fault.minority)];
      this.run.columns.forEach((name, column) => {
        const [x, y] = [this.x(column), this.y(step) - ROW_PX / 2];
        if (cutOff.includes(name)) tints.push(rect(x - 12, y, 24, ROW_PX, "band"));
        if (!dead.includes(name)) lines[paused.includes(name) ? "nemesis dashed" : "soft"] += `M${x} ${y}v${ROW_PX}`;
      });
    }
    return [tints, Object.entries(lines).map(([style, d]) => path(d, style, 0.6))];
  }

  tone(message) {
    if (this.state.evidence.has(message)) return "evidence";
    return isLost(this.run, message) ? "nemesis" : isOfClient(this.run, message) ? "client" : "soft";
  }

  /** Returns the x coordinates of a message's endpoints. A client is drawn on the side of its node with more space. */
  span(message) {
    const [from, to] = [this.run.src, this.run.dest].map((ends) => this.run.columnOf[ends[message]]);
    const node = this.x(Math.max(from, to));
    const client = node + (node > (this.width + MARGIN_PX) / 2 ? -28 : 28);
    return [from, to].map((column) => (column < 0 ? client : this.x(column)));
  }

  arrows(message) {
    const { run } = this;
    const [[from, to], y] = [this.span(message), this.y(run.sent[message])];
    const [sign, width] = [Math.sign(to - from) || -1, message === messageAt(run, this.state.step) ? 2 : 1];
    return (isInstant(run, message) ? [run.sent[message]] : endsOf(run, message)).map((end) => {
      const isDrop = run.event[end] === DROP;
      const tone = isDrop || end === run.again[message] ? "nemesis" : this.tone(message);
      const [x, endY, middle] = [isDrop ? to - 14 * sign : to, this.y(end), from === to ? from + 40 : (from + to) / 2];
      const tip = isDrop ? `M${x - 4} ${endY - 4}l8 8m0 -8l-8 8` : `M${x - 6 * sign} ${endY - 3.5}l${6 * sign} 3.5l${-6 * sign} 3.5`;
      const curve = `M${from} ${y}C${middle} ${y} ${middle} ${endY} ${x} ${endY}`;
      return [path(curve, isDrop ? `${tone} dashed` : tone, width), path(tip, tone, 1.6)];
    });
  }

  caption(step) {
    const { run } = this;
    const [y, message, fold] = [this.y(step) + 4, messageAt(run, step), this.folded(step)];
    const across = (text, style) => label(MARGIN_PX + 8, y, fitted(text, this.width - MARGIN_PX - 8), style);
    if (fold) return across(`⋯ ${fold}`, "soft");
    const time = label(MARGIN_PX - 6, y, seconds(run.time[step]), "soft", "end");
    if (message < 0) return [time, across(described(run, step), run.event[step] === FAULT ? "halo nemesis" : "halo soft")];
    const [from, to] = this.span(message);
    const beside = (x, sign, text, style) =>
      label(x + 7 * sign, y, fitted(text, Math.min(520, sign > 0 ? this.width - x : x - MARGIN_PX) - 10), `halo ${style}`, sign > 0 ? "start" : "end");
    if (run.event[step] !== SEND) return [time, step === run.again[message] && beside(to, Math.sign(to - from) || 1, "duplicate", "nemesis")];
    const [text, tone] = [gist(run, message), this.tone(message).replace("soft", "")];
    if (!isOfClient(run, message)) return [time, beside(from, Math.sign(to - from) || 1, text, tone)];
    const [client, x, node] = run.columnOf[run.src[message]] < 0 ? [run.src, from, to] : [run.dest, to, from];
    return [time, beside(x, Math.sign(x - node), `${opNameOf(run, message) ?? run.names[client[message]]}: ${text}`, tone)];
  }
}
