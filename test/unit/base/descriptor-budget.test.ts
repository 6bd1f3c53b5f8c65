// The division of a process's file descriptors between its clients and its reserves.
import { expect, it } from "vitest";
import { ALL_NEEDS, budgetOf, mostClients } from "../../../src/base/descriptor-budget.ts";

const STANDALONE = { hasLinks: false, hasOperators: false, explicitClients: 0 };

it("reserves descriptors only for the listeners and links that exist", () => {
  const clientsWith = (needs: object) => budgetOf(1024, 0, { ...STANDALONE, ...needs }).clients;
  expect([{}, { hasOperators: true }, { hasLinks: true }, ALL_NEEDS].map(clientsWith)).toEqual([
    896, 832, 768, 704,
  ]);
});

it.each([0, 5000, Number.POSITIVE_INFINITY])(
  "grants an explicit maxclients with %d forwarded clients, and leaves room for links and probes",
  (forwarded) => {
    for (const limit of [256, 1024, 10_240]) {
      const most = mostClients(limit, ALL_NEEDS);
      expect(most).toBe(limit - 64);
      for (let explicitClients = 1; explicitClients <= most; explicitClients += 7) {
        const budget = budgetOf(limit, forwarded, { ...ALL_NEEDS, explicitClients });
        const { clients, surplus, operators, inbound } = budget;
        const links = inbound - clients - surplus - operators;
        const margins = [clients - explicitClients, surplus - 8, operators - 8, links - 16];
        expect(Math.min(...margins, limit - inbound - 32)).toBeGreaterThanOrEqual(0);
      }
    }
  },
);

it("keeps the reserve for files whole if an explicit maxclients cannot fit", () => {
  const budget = budgetOf(1024, 0, { ...ALL_NEEDS, explicitClients: 10_000 });
  expect(budget).toMatchObject({ clients: 928, inbound: 960 });
});
