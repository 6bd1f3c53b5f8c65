// Draws each datacenter as concentric rings: one ring per rack, and one arc per member.

import { percent } from "../../base/quantity-texts.ts";
import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
import { Card } from "../parts.tsx";
import { numberOf, stateOf } from "./member-state.ts";

/** Lengths in the units of the drawing, which is 200 wide. */
const OUTER_RADIUS = 98;
const HOLE_RADIUS = 38;
const MAX_RACK_WIDTH = 24;
const GAP = 3;
/** An arc that is shorter or thinner has no space for its number. */
const LABEL_SIZE = 11;

type Members = readonly MemberDescription[];

export function RingDrawing({ ring }: { ring: RingDescription }) {
  return (
    <Card title="Ring">
      <div class="datacenters">
        {groupsOf(ring.members, "datacenter").map(([name, members]) => (
          <Datacenter key={name} name={name} members={members} />
        ))}
      </div>
    </Card>
  );
}

function Datacenter({ name, members }: { name: string; members: Members }) {
  const racks = groupsOf(members, "rack");
  const step = Math.min(MAX_RACK_WIDTH, (OUTER_RADIUS - HOLE_RADIUS) / racks.length);
  const up = members.filter((member) => stateOf(member).text === "up").length;
  return (
    <figure>
      <svg
        viewBox="-100 -100 200 200"
        role="img"
        aria-label={`${name}: ${up} of ${members.length} members are up`}
      >
        {racks.map(([rack, inRack], i) => (
          <Rack
            key={rack}
            members={inRack}
            radius={OUTER_RADIUS - step * (i + 0.5)}
            width={step - Math.min(GAP, step / 4)}
          />
        ))}
        <text class="total" y="-4">
          {up}/{members.length}
        </text>
        <text class="unit" y="14">
          up
        </text>
      </svg>
      <figcaption>
        <strong>{name}</strong>
        <span class="muted">
          {racks.length === 1 ? "Rack" : "From the outside"}:{" "}
          {racks.map(([rack]) => rack).join(", ")}
        </span>
      </figcaption>
    </figure>
  );
}

/** Draws the members in the order of their tokens. The length of an arc is its share of the keys. */
function Rack({ members, radius, width }: { members: Members; radius: number; width: number }) {
  const circumference = 2 * Math.PI * radius;
  const ordered = members.toSorted((a, b) => Number(a.tokens[0]) - Number(b.tokens[0]));
  let end = 0;
  return ordered.map((member) => {
    const start = end;
    end += member.share;
    const length = Math.max(0, member.share * circumference - (member.share < 0.9999 ? GAP : 0));
    const middle = (start + member.share / 2) * 2 * Math.PI;
    const { text, tone } = stateOf(member);
    return (
      <g key={member.index} class={`arc ${tone}`}>
        <title>{`${member.clientAddress ?? member.address} in ${member.rack}: ${text}, ${percent(member.share)} of the keys`}</title>
        <circle
          r={radius}
          stroke-width={width}
          stroke-dasharray={`${length} ${circumference}`}
          transform={`rotate(${(start + member.share / 2 - length / circumference / 2) * 360 - 90})`}
        />
        {Math.min(length, width) >= LABEL_SIZE && (
          <text x={radius * Math.sin(middle)} y={-radius * Math.cos(middle)}>
            {numberOf(member)}
            {tone === "bad" && " ✕"}
          </text>
        )}
      </g>
    );
  });
}

function groupsOf(members: Members, field: "datacenter" | "rack"): [string, Members][] {
  const names = new Set(members.map((member) => member[field]));
  return [...names].map((name) => [name, members.filter((member) => member[field] === name)]);
}
