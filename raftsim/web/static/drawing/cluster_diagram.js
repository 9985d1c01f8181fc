/** Draws the servers in a ring, with their roles, terms, election timers, faults, and messages. */

import { newServer } from "../cluster/cluster_state.js";
import { leaseLeft } from "../cluster/leader_lease.js";
import { isRemoved } from "../cluster/membership.js";
import { newestConfig, quorumText, votesText } from "../cluster/quorum.js";
import { classNames, h, setAttributes, setText, svg } from "../page/dom.js";
import { shortNames, shortWrite } from "../page/short_text.js";
import { timerEnd } from "../run/elections.js";
import { clearCanvas, colors, isPresenting, lessonKind } from "./canvas.js";
import { CLIENT_CORNER, drawClients } from "./clients.js";
import { SvgContext, styledCopy } from "./diagram_file.js";
import { CENTER, CROWDED_ABOVE, LABEL, RADIUS, SHAPES, serverPoints, WIDTH } from "./geometry.js";
import { linkFaults, linkLine, linkSentences } from "./link_faults.js";
import { draw as drawDots } from "./moving_messages.js";
import { drawRequestFault } from "./request_faults.js";
import { serverStatus, statusText } from "./server_status.js";
import { StatusIcons } from "./status_icons.js";
import { ZONE_MARGIN, ZoneAreas } from "./zone_areas.js";

/** @typedef {import("../run/player.js").Moment} Moment */
/** @typedef {import("../cluster/cluster_state.js").Server} Server */
/** @typedef {import("./geometry.js").Place} Place */

const TIMER_RADIUS = RADIUS + 6;
const LEASE_RADIUS = RADIUS + 10;
const GAUGE_WIDTH = 30;
const MAX_WITH_ICON_TEXT = 6; // maximum number of servers that leaves space for text next to the icons
const PROGRAM = { ...newServer(), up: true, role: "program" };
const MARGIN = 6; // space above and below the diagram
const PLAIN_MARGIN = 14; // labels sit farther out in the opening lessons
const SERVER_CLEARANCE = 70; // side and top margins around a server's center, where it has no label
const MAX_NAME_LENGTH = 12;
const MAX_CROWDED_NAME_LENGTH = 7;
const MAX_VALUE_LENGTH = 14;
const NAME_CHARACTER_WIDTH = 11; // a generous average
const VALUE_HEIGHT = 17; // the label's extra line, on the side that faces away from the server

export class ClusterDiagram {
  /**
   * The diagram has three layers: zones and links, moving messages, and servers. Each is redrawn only when it changes.
   */
  #background = svg("svg", { "aria-hidden": "true" });
  #canvas = h("canvas", { "aria-hidden": "true" });
  #foreground = svg("svg", { role: "group", "aria-label": "Cluster diagram" });
  /** @type {ZoneAreas} */
  #zoneAreas;
  #links = svg("g");
  #linkTexts = svg("g", { "aria-hidden": "true" });
  #drawnFaults = ""; // describes the link faults that are currently drawn
  /** @type {Map<string, ReturnType<typeof serverElements>>} */
  #servers = new Map();

  /**
   * @param {{ring: Element, quorum: Element, standing: Element, flaws: Element}} places
   * @param {(name: string) => void} choose @param {number} maxTimeout_s the longest election timeout
   */
  constructor(places, choose, maxTimeout_s) {
    this.places = places;
    this.choose = choose;
    this.maxTimeout_s = maxTimeout_s;
    this.#zoneAreas = new ZoneAreas(places.standing);
    this.#background.append(this.#zoneAreas.layer, this.#links);
    this.#foreground.append(this.#linkTexts);
    places.ring.replaceChildren(this.#background, this.#canvas, this.#foreground);
  }

  /** Draw the messages, election timers, and leases. This is called on every frame. @param {Moment} moment */
  move(moment) {
    const canvas = clearCanvas(this.#canvas);
    if (!canvas) return;
    const points = serverPoints(moment);
    const { context, width, height } = canvas;
    const { left, top, wide, high } = visibleArea(moment, points);
    const scale = Math.min(width / wide, height / high);
    context.translate((width - scale * wide) / 2 - scale * left, (height - scale * high) / 2 - scale * top);
    context.scale(scale, scale);
    this.#drawMoving(context, moment, points);
  }

  /** @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points */
  #drawMoving(context, moment, points) {
    this.#drawElectionTimers(context, moment, points);
    drawLeases(context, moment, points);
    drawDots(context, moment, points);
    if (lessonKind() !== "plain") drawClients(context, moment, points, visibleArea(moment, points));
    drawRequestFault(context, moment, points);
  }

  /** Return the whole diagram as a single SVG element. @param {Moment} moment */
  picture(moment) {
    const points = serverPoints(moment);
    const { left, top, wide, high } = visibleArea(moment, points);
    const moving = new SvgContext();
    this.#drawMoving(/** @type {any} */ (moving), moment, points);
    const layers = [styledCopy(this.#background), moving.layer, styledCopy(this.#foreground)];
    for (const layer of layers) for (const name of ["width", "height"]) layer.removeAttribute(name);
    const size = { x: left, y: top, width: wide, height: high };
    for (const layer of [layers[0], layers[2]]) setAttributes(layer, size);
    return svg("svg", { viewBox: `${left} ${top} ${wide} ${high}`, width: 2 * wide, height: 2 * high }, ...layers);
  }

  /** @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points */
  #drawElectionTimers(context, moment, points) {
    const { state, time, run } = moment;
    const isVoter = voterTest(newestConfig([...state.servers.values()]), run);
    // In the opening lessons, the user has to compare the timers, so draw them with more contrast.
    context.strokeStyle = colors()[lessonKind() === "plain" ? "ink" : "follower"];
    const isLarge = isPresenting();
    context.lineWidth = isLarge ? 5 : 3;
    context.lineCap = "round";
    context.globalAlpha = isLarge ? 0.8 : 0.55;
    for (const [name, { up, role, heard }] of state.servers) {
      const expiry = timerEnd(name, moment);
      if (expiry === null && lessonKind()) continue; // lessons only show timers whose exact length is known
      const remaining = ((expiry ?? heard + this.maxTimeout_s) - time) / this.maxTimeout_s;
      if (!up || role === "leader" || remaining <= 0 || !isVoter(name)) continue;
      const { x, y, size } = /** @type {Place} */ (points.get(name));
      context.beginPath();
      context.arc(x, y, TIMER_RADIUS * size, -Math.PI / 2, (2 * Math.min(1, remaining) - 0.5) * Math.PI);
      context.stroke();
    }
  }

  /** @param {Moment} moment */
  draw(moment) {
    const { state, run } = moment;
    const points = serverPoints(moment);
    const { left, top, wide, high } = visibleArea(moment, points);
    const attributes = {
      viewBox: `${left} ${top} ${wide} ${high}`,
      class: points.size > MAX_WITH_ICON_TEXT && "crowded",
    };
    for (const layer of [this.#background, this.#foreground]) setAttributes(layer, attributes);
    this.#zoneAreas.draw(moment, points);
    const config = newestConfig([...state.servers.values()]);
    const end = Math.max(1, ...[...state.servers.values()].map((server) => server.log.last));
    const votes = voterTest(config, run);
    const names = shortNames([...points.keys()], nameLimit(points));
    for (const [name, server] of state.servers) {
      const place = /** @type {Place} */ (points.get(name));
      const isPlain = lessonKind() === "plain";
      const hideRole = isPlain && server.up && (server.role === "follower" || points.size === 1);
      const removed = isRemoved(name, state, run.names);
      const text = removed ? "removed" : hideRole ? "" : roleText(server, points.size > CROWDED_ABOVE);
      const term = server.seen === "down" ? "?" : String(server.term);
      const inside = isPlain ? (server.up && run.variants.value(server.log, server.commit)) || "" : term;
      const write = server.up && showsValues(points) && run.variants.lastWrite(server.log, server.applied);
      const texts = {
        shortName: names.get(name) ?? name,
        text,
        inside,
        value: write ? shortWrite(write, MAX_VALUE_LENGTH) : "",
      };
      const around = { place, end, ...texts, votes: votes(name), removed, signs: serverStatus(name, moment) };
      this.#drawServer(name, server, moment.chosen === name, around);
    }
    for (const name of state.clients) {
      const place = /** @type {Place} */ (points.get(name));
      const texts = { shortName: names.get(name) ?? name, text: "program", inside: "", value: "" };
      const around = { place, end, ...texts, votes: true, removed: false, signs: [] };
      this.#drawServer(name, PROGRAM, moment.chosen === name, around);
    }
    this.#drawLinkFaults(moment, points);
    setText(this.places.quorum, config ? quorumText(config, run.names) : "");
  }

  /** @param {Moment} moment @param {Map<string, Place>} points */
  #drawLinkFaults({ state, time }, points) {
    const faults = linkFaults(state, time);
    const text = linkSentences(faults);
    const key = `${text} ${[...points.keys()]}`;
    if (key === this.#drawnFaults) return;
    this.#drawnFaults = key;
    const drawn = faults.map((fault) => linkLine(fault, points));
    this.#links.replaceChildren(...drawn.flatMap(({ lines }) => lines));
    this.#linkTexts.replaceChildren(...drawn.flatMap(({ texts }) => texts));
    setText(this.places.flaws, text);
  }

  /**
   * @param {string} name @param {Server} server @param {boolean} chosen
   * @param {{place: Place, end: number, shortName: string, text: string, inside: string, value: string,
   *   votes: boolean, removed: boolean, signs: import("./server_status.js").Status[]}} around
   */
  #drawServer(name, server, chosen, { place, end, shortName, text, inside, value, votes, removed, signs }) {
    let parts = this.#servers.get(name);
    if (!parts) {
      parts = serverElements(name, () => this.choose(name));
      this.#servers.set(name, parts);
      this.#foreground.append(parts.group);
    }
    const role = server.up ? server.role : "down";
    setAttributes(parts.group, {
      transform: `translate(${place.x} ${place.y})`,
      class: classNames(
        "server",
        role,
        server.paused && "paused",
        !votes && "listens",
        removed && "removed",
        chosen && "chosen",
      ),
    });
    setAttributes(parts.body, { transform: place.size < 1 && `scale(${place.size})` });
    setAttributes(parts.label, {
      transform: `translate(${place.label.x} ${place.label.y})`,
      class: classNames("label", ["before", "", "after"][place.label.side + 1], place.label.y < 0 && "above"),
    });
    setAttributes(parts.shape, {
      d: SHAPES[server.role],
      "aria-pressed": String(chosen),
      "aria-label": `${name}, ${statusText(server, signs)}${removed ? ", removed" : ""}`,
    });
    setText(parts.term, inside);
    setAttributes(parts.last, { width: (GAUGE_WIDTH * server.log.last) / end });
    setAttributes(parts.commit, { width: (GAUGE_WIDTH * Math.min(server.commit, server.log.last)) / end });
    setText(parts.name, shortName);
    setText(parts.role, text);
    setText(parts.value, value);
    setAttributes(parts.value, { y: place.label.y < 0 ? -5 - VALUE_HEIGHT : 13 + VALUE_HEIGHT });
    parts.badges.draw(signs);
    setText(parts.mark, !server.up ? "✕" : server.paused ? "❚❚" : "");
  }
}

/**
 * Draw the time left on each leader's lease as an arc.
 * @param {CanvasRenderingContext2D} context @param {Moment} moment @param {Map<string, Place>} points
 */
function drawLeases(context, { state, time, run }, points) {
  if (!state.lease_s) return;
  context.strokeStyle = colors().leader;
  context.lineWidth = 1.5;
  context.globalAlpha = 1;
  for (const name of state.servers.keys()) {
    const remaining = leaseLeft(name, state, time, run.names) / state.lease_s;
    if (!remaining) continue;
    const { x, y, size } = /** @type {Place} */ (points.get(name));
    context.beginPath();
    context.arc(x, y, LEASE_RADIUS * size, -Math.PI / 2, (2 * remaining - 0.5) * Math.PI);
    context.stroke();
  }
}

/**
 * Return whether the labels include each server's last write. A projector has no height to spare for that line.
 * @param {Map<string, Place>} points
 */
const showsValues = (points) => points.size <= CROWDED_ABOVE && !isPresenting();

/** @param {Map<string, Place>} points */
const nameLimit = (points) => (points.size > CROWDED_ABOVE ? MAX_CROWDED_NAME_LENGTH : MAX_NAME_LENGTH);

/** Return the area of the diagram that contains all of its labels. @param {Moment} moment @param {Map<string, Place>} points */
function visibleArea({ run }, points) {
  const isPlain = lessonKind() === "plain";
  const labels = [...points].map(([name, place]) => labelBox(name, place, points));
  const valueMargin = showsValues(points) ? VALUE_HEIGHT : 0;
  const margin = LABEL.height / 2 + (run.zones.size ? ZONE_MARGIN : isPlain ? PLAIN_MARGIN : MARGIN + valueMargin);
  const belowClients = labels.filter(({ reach }) => valueMargin && reach > WIDTH / 2 - CLIENT_CORNER.width);
  const top = Math.min(
    CENTER.y - SERVER_CLEARANCE,
    ...labels.map(({ y }) => y - margin),
    ...belowClients.map(({ y }) => y - LABEL.height / 2 - valueMargin - CLIENT_CORNER.height),
  );
  const bottom = Math.max(CENTER.y, ...labels.map(({ y }) => y)) + margin;
  const serverReach = Math.max(SERVER_CLEARANCE, ...[...points.values()].map(({ x }) => x - CENTER.x));
  const wide =
    2 * (isPlain ? serverReach + SERVER_CLEARANCE : Math.max(WIDTH / 2, ...labels.map(({ reach }) => reach)));
  return { left: CENTER.x - wide / 2, top, wide, high: bottom - top };
}

/**
 * Return a label's vertical center, and how far it extends sideways from the diagram's center.
 * @param {string} name @param {Place} place @param {Map<string, Place>} points
 */
function labelBox(name, { x, y, label }, points) {
  const characters = showsValues(points) ? MAX_NAME_LENGTH : Math.min(name.length, nameLimit(points));
  const width = characters * NAME_CHARACTER_WIDTH;
  return { y: y + label.y, reach: Math.abs(x + label.x - CENTER.x) + (label.side ? width : width / 2) };
}

/**
 * Return a function that checks whether a server is a voter.
 * @param {any} config the active configuration @param {import("../run/run.js").Run} run
 */
function voterTest(config, { names }) {
  const ids = new Set(config && [...config.voters, ...config.outgoing]);
  return (/** @type {string} */ name) => !config || ids.has(names.ids.get(name) ?? name);
}

/**
 * Return a server's role, or a candidate's vote count. A crowded diagram only has space for text like "2 votes".
 * @param {Server} server @param {boolean} isCrowded
 */
function roleText(server, isCrowded) {
  const text = votesText(server) || statusText(server);
  return isCrowded ? text.replace(/^follower(, )?|, .*/, "").replace("pre-", "") : text;
}

/** Create the SVG elements for a server. @param {string} name @param {() => void} choose */
function serverElements(name, choose) {
  const gauge = { x: -GAUGE_WIDTH / 2, y: 17, height: 4, rx: 2 };
  const parts = {
    body: svg("g"),
    label: svg("g"),
    // Screen readers skip the contents of a button, so the term and the last write must stay outside it.
    shape: svg("path", { class: "shape", role: "button", tabindex: 0 }),
    term: svg("text", { class: "term", y: 11 }),
    mark: svg("text", { class: "mark", x: 27, y: -20, "aria-hidden": "true" }),
    name: svg("text", { class: "name", y: -3, "aria-hidden": "true" }),
    role: svg("text", { class: "role", y: 13, "aria-hidden": "true" }),
    value: svg("text", { class: "value" }),
    last: svg("rect", { class: "last", ...gauge }),
    commit: svg("rect", { class: "commit", ...gauge }),
    badges: new StatusIcons(),
  };
  const { body, label, shape, term, mark, role, last, commit, badges } = parts;
  const group = svg("g", {
    "data-name": name,
    click: () => {
      shape.focus({ preventScroll: true }); // the click may have been on the label
      choose();
    },
    keydown: (event) => {
      if (event.key === "Enter") choose();
    },
  });
  const trough = svg("rect", { class: "trough", ...gauge, width: GAUGE_WIDTH });
  body.append(
    svg("circle", { class: "target", r: LEASE_RADIUS + 4 }),
    shape,
    svg("text", { class: "word", y: -10 }, "term"),
    term,
    mark,
    trough,
    last,
    commit,
    badges.group,
  );
  label.append(parts.name, role, parts.value);
  group.append(svg("title", {}, name), body, label);
  return { group, ...parts };
}
