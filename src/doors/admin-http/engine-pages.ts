// Dynomite's HTTP endpoints, in Dynomite's formats, so that its tools can query and control a
// running node.

import { formatHostPort } from "../../base/host-port.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { LEVELS, parseLevel } from "../../cluster/quorum/levels.ts";
import { describeCluster, type RingView } from "../../cluster/report/view.ts";
import { SERVING_STATES } from "../../server/serving-state.ts";
import { neighbourOf, parseLogLevel } from "./log-levels.ts";
import { CHANGE_METHODS, type Page, READ_METHODS, type StatsSource, withRing } from "./page.ts";
import { json, text } from "./responses.ts";
import { MAX_TIMEOUT_FACTOR } from "./timeout-factor.ts";

export const ENGINE_PAGES: readonly Page[] = [
  { path: "/ping", about: "Returns OK", methods: READ_METHODS, answer: done },
  {
    path: "/cluster_describe",
    about: "Datacenters, racks and nodes, in Dynomite's format",
    methods: READ_METHODS,
    needsRing: true,
    answer: withRing((ring) => json(describeCluster(ring))),
  },
  {
    path: "/get_consistency",
    about: "Default consistency levels of new connections",
    methods: READ_METHODS,
    needsRing: true,
    answer: withRing((_, { settings }) => text(200, consistencyText(settings))),
  },
  {
    path: "/set_consistency/{read|write}/{level}",
    about: "Sets the consistency level of new connections",
    methods: CHANGE_METHODS,
    needsRing: true,
    answer: withRing(setConsistency),
  },
  {
    path: "/state/get_state",
    about: "The serving state: normal, standby, or writes only",
    methods: READ_METHODS,
    answer: reportState,
  },
  {
    path: `/state/{${SERVING_STATES.join("|")}}`,
    about: "Sets the serving state, for example to refuse commands during maintenance",
    methods: CHANGE_METHODS,
    answer: setState,
  },
  {
    path: "/peer/{up|down|reset}/{address|all}",
    about: "Disables, enables or reconnects the links to other members",
    methods: CHANGE_METHODS,
    needsRing: true,
    answer: withRing(changePeer),
  },
  {
    path: "/get_timeout_factor",
    about: "The current multiplier of the request timeout",
    methods: READ_METHODS,
    answer: ({ timeoutFactor }) => text(200, `Timeout factor: ${timeoutFactor.value}\n`),
  },
  {
    path: "/set_timeout_factor/{1-10}",
    about: "Multiplies the timeout for requests to other members",
    methods: CHANGE_METHODS,
    answer: setTimeoutFactor,
  },
  {
    path: "/loglevelup",
    about: "Makes the log more verbose",
    methods: CHANGE_METHODS,
    answer: (source) => moveLogLevel(source, 1),
  },
  {
    path: "/logleveldown",
    about: "Makes the log less verbose",
    methods: CHANGE_METHODS,
    answer: (source) => moveLogLevel(source, -1),
  },
  {
    path: "/setloglevel/{0-11}",
    about: "Sets the log level: 0 is silent, 5 is the default, 11 logs everything",
    methods: CHANGE_METHODS,
    answer: setLogLevel,
  },
  {
    path: "/read_repairs/{enable|disable}",
    about: "For compatibility with Dynomite tools. Read repair is always enabled",
    methods: CHANGE_METHODS,
    needsRing: true,
    answer: withRing(setReadRepairs),
  },
  {
    path: "/historeset",
    about: "For compatibility with Dynomite tools. Histograms are never reset",
    methods: CHANGE_METHODS,
    answer: () => unchanged("the histograms of this node only grow; take differences of /metrics"),
  },
];

/** Returns Dynomite's response to a successful change. */
function done(): Response {
  return text(200, "OK\r\n");
}

/** Returns a 400 response with the reason why nothing was changed. */
function unchanged(reason: string): Response {
  return text(400, `Nothing was changed: ${reason}.\n`);
}

function consistencyText(settings: Settings): string {
  const read = settings.get("readConsistency").toUpperCase();
  const write = settings.get("writeConsistency").toUpperCase();
  return `Read Consistency: ${read}\r\nWrite Consistency: ${write}\r\n`;
}

function setConsistency(
  _: RingView,
  { settings }: StatsSource,
  [operation, name = ""]: readonly string[],
): Response {
  const level = parseLevel(name);
  if ((operation !== "read" && operation !== "write") || level === undefined) {
    const levels = LEVELS.join("|").toLowerCase();
    return unchanged(`write /set_consistency/<read|write>/<${levels}>`);
  }
  const setting = operation === "read" ? "readConsistency" : "writeConsistency";
  settings.set(setting, level.toLowerCase() as Lowercase<typeof level>);
  return done();
}

/**
 * Reports the serving state. A node is JOINING if it does not accept requests yet, or if it uses
 * gossip and has not heard from any peer.
 */
function reportState({ state, ring }: StatsSource): Response {
  const isIsolated = ring?.refusal !== undefined || ring?.isJoining === true;
  const isJoining = state.name === "normal" && isIsolated;
  return text(200, `State: ${(isJoining ? "joining" : state.name).toUpperCase()}\n`);
}

function setState({ state, backend, log }: StatsSource, [name]: readonly string[]): Response {
  const wanted = SERVING_STATES.find((known) => known === name);
  if (wanted === undefined) return unchanged(`write /state/<${SERVING_STATES.join("|")}>`);
  if (backend !== undefined && (wanted === "writes_only" || wanted === "resuming")) {
    return unchanged(
      `this node does not know which commands of the server at ${backend.address} write, so it can only be normal or standby`,
    );
  }
  state.set(wanted);
  log.info("The state of the node was set over HTTP.", { state: wanted });
  return done();
}

/** Disables, enables or reconnects links. Members are identified by host, or by host and port. */
function changePeer(
  ring: RingView,
  { links, log }: StatsSource,
  [change = "", address = ""]: readonly string[],
): Response {
  const { members, self } = ring.placement.topology;
  const peers = members.filter(
    (member) =>
      member !== self &&
      (address === "all" ||
        address === member.address.host ||
        address === formatHostPort(member.address)),
  );
  if (peers.length === 0) return unchanged(`no other member is at ${address}; see /ring`);
  for (const { index } of peers) {
    switch (change) {
      case "up":
        links?.release(index);
        break;
      case "down":
        links?.hold(index);
        break;
      case "reset":
        links?.reset(index);
        break;
      default:
        return unchanged("write /peer/<up|down|reset>/<address|all>");
    }
  }
  log.info("Links to other members were changed over HTTP.", { change, members: peers.length });
  return done();
}

function setTimeoutFactor({ timeoutFactor }: StatsSource, [factor = ""]: readonly string[]) {
  if (!/^\d{1,9}$/.test(factor)) {
    return unchanged(`write /set_timeout_factor/<1-${MAX_TIMEOUT_FACTOR}>`);
  }
  timeoutFactor.set(Number(factor));
  return done();
}

function moveLogLevel({ log }: StatsSource, by: 1 | -1): Response {
  if (log.level === undefined || log.setLevel === undefined) return unchanged(FIXED_LOG);
  log.setLevel(neighbourOf(log.level, by));
  return done();
}

function setLogLevel({ log }: StatsSource, [name = ""]: readonly string[]): Response {
  const level = parseLogLevel(name);
  if (level === undefined) return unchanged("write /setloglevel/<0-11>");
  if (log.setLevel === undefined) return unchanged(FIXED_LOG);
  log.setLevel(level);
  return done();
}

const FIXED_LOG = "the log of this node is controlled by the application that embeds it";

function setReadRepairs(_: RingView, __: StatsSource, [change]: readonly string[]): Response {
  if (change === "enable") return text(200, "Read Repairs: ENABLED\r\n");
  return unchanged(
    change === "disable"
      ? "reads always repair replicas that differ"
      : "write /read_repairs/<enable|disable>",
  );
}
