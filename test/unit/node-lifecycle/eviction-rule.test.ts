// Tests which eviction policies a ring member may use.
import { describe, expect, it } from "vitest";
import { SETTINGS } from "../../../src/base/settings/setting-table.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { holdEvictionRule } from "../../../src/node-lifecycle/eviction-rule.ts";

const EVICTING = SETTINGS.maxMemoryPolicy.choices.filter((policy) => policy !== "noeviction");

describe("a member of a ring", () => {
  it.each(EVICTING)("does not start with %s", (maxMemoryPolicy) => {
    const settings = new Settings({ maxMemoryPolicy });
    expect(() => holdEvictionRule(settings)).toThrow(
      `maxMemoryPolicy: ${maxMemoryPolicy} makes the replicas of a ring diverge`,
    );
  });

  it.each(EVICTING)(
    "rejects a change to %s, along with the other settings in the same call",
    (policy) => {
      const settings = new Settings();
      holdEvictionRule(settings);
      const changes = { maxMemoryBytes: 5_000_000, maxMemoryPolicy: policy };
      expect(() => settings.setAll(changes)).toThrow("start all members with --cache yes");
      expect(settings.get("maxMemoryPolicy")).toBe("noeviction");
      expect(settings.get("maxMemoryBytes")).toBe(0);
    },
  );

  it.each(EVICTING)("may use %s in cache mode", (policy) => {
    const settings = new Settings({ cache: true });
    holdEvictionRule(settings);
    settings.set("maxMemoryPolicy", policy);
    expect(settings.get("maxMemoryPolicy")).toBe(policy);
    expect(() =>
      holdEvictionRule(new Settings({ cache: true, maxMemoryPolicy: policy })),
    ).not.toThrow();
  });
});
