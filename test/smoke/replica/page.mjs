// A page that renders one key of its replica.
import { createElement } from "react";
import { createRoot } from "react-dom/client";
import { useRead } from "ringlet/react";
import { replica } from "ringlet/replica";
import { createClient } from "ringlet/web";

export { createClient, RingletError } from "ringlet/web";

export async function show(url) {
  const db = createClient({ url, replica: replica({ prefixes: ["r:"] }) });
  await db.replica.ready;
  function Price() {
    const { status, data } = useRead(db.replica, ["GET", "r:price"]);
    return createElement("output", null, `${status} ${data}`);
  }
  createRoot(document.body.appendChild(document.createElement("div"))).render(createElement(Price));
  return db;
}
