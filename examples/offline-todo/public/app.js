// The keys of the list:
//   todo:title   string      the name of the list
//   todo:tasks   hash        task ID -> JSON with the text, the author and the time
//   todo:done    hash        task ID -> the user who finished the task
//   todo:points  sorted set  user -> points
import { openPage } from "ringlet/offline";
import { connect } from "/config.js";

navigator.serviceWorker?.register("/service-worker.js");

const $ = (selector, root = document) => root.querySelector(selector);
const copyOf = (template) => $(template).content.firstElementChild.cloneNode(true);

const links = [...document.querySelectorAll("nav a")];
const link = links.find(({ search }) => search === location.search) ?? links[0];
link.ariaCurrent = "page";
const user = link.textContent;

// ---- The local copy ----

async function fetchTicket() {
  const response = await fetch(`/ticket?user=${user}`, { cache: "no-store" });
  if (!response.ok) throw new Error(`the server refused a ticket (${response.status})`);
  return response.text();
}

const page = await openPage({
  connect,
  prefixes: ["todo:"],
  password: fetchTicket,
  name: `todo-${user}`, // each user has separate data and a separate queue
}).catch((error) => {
  showFailure(error);
  throw error;
});

const read = (...command) => page.read(command, { as: "text" });

/** Runs commands now in this page, and later on the server. Returns false if they were refused. */
async function write(...commands) {
  try {
    await page.transaction(commands);
    return true;
  } catch (error) {
    showNotice("The change was not saved.", error.message, "Dismiss", (notice) => notice.remove());
    render();
    return false;
  }
}

// ---- Writes ----

$("#add").addEventListener("submit", async (event) => {
  event.preventDefault();
  const text = $("#text").value.trim();
  $("#text").value = "";
  if (text === "") return;
  const task = JSON.stringify({ text, by: user, at: Date.now() });
  if (!(await write(["HSET", "todo:tasks", crypto.randomUUID(), task]))) $("#text").value ||= text;
});

// The server runs ZINCRBY again on its own scores, so the points of offline users add up. Two users
// who finish the same task while offline both get a point.
function setDone(id, isDone) {
  if (isDone) return write(["HSETNX", "todo:done", id, user], ["ZINCRBY", "todo:points", 1, user]);
  const finisher = read("HGET", "todo:done", id) ?? user;
  return write(["HDEL", "todo:done", id], ["ZINCRBY", "todo:points", -1, finisher]);
}

function remove(id) {
  $("#text").focus();
  return write(["HDEL", "todo:tasks", id], ["HDEL", "todo:done", id]);
}

$("#title").addEventListener("change", ({ target }) => {
  write(["SET", "todo:title", target.value.trim()]);
});

// ---- Rendering. Users' text is only ever assigned to textContent or value. ----

let shownTitle;

function render() {
  const title = read("GET", "todo:title") || "Our to-do list";
  // Do not interrupt a user who is typing, unless the title itself has changed.
  if (title !== shownTitle || document.activeElement !== $("#title")) $("#title").value = title;
  document.title = shownTitle = title;
  renderTasks();
  renderLeaderboard();
}

/** The list items by task ID. They are reused, so that updates do not take the keyboard focus. */
const items = new Map();

function renderTasks() {
  const done = read("HGETALL", "todo:done");
  const tasks = read("HGETALL", "todo:tasks");
  for (const [id, item] of items) {
    if (tasks.has(id)) continue;
    item.remove();
    items.delete(id);
  }
  const sorted = [...tasks].map(([id, json]) => ({ ...JSON.parse(json), id }));
  sorted.sort((a, b) => a.at - b.at || a.id.localeCompare(b.id));
  for (const [index, { id, text, by }] of sorted.entries()) {
    const item = items.get(id) ?? createItem(id);
    $("input", item).checked = done.has(id);
    $(".text", item).textContent = text;
    $(".by", item).textContent = done.has(id) ? `Done by ${done.get(id)}` : `Added by ${by}`;
    $("button", item).ariaLabel = `Delete ${text}`;
    const next = $("#tasks").children[index] ?? null;
    if (next !== item) $("#tasks").insertBefore(item, next);
  }
  const finished = sorted.filter(({ id }) => done.has(id)).length;
  $("#summary").textContent = `${finished} of ${sorted.length} done`;
}

function createItem(id) {
  const item = copyOf("#task");
  $("input", item).addEventListener("change", ({ target }) => setDone(id, target.checked));
  $("button", item).addEventListener("click", () => remove(id));
  items.set(id, item);
  return item;
}

function renderLeaderboard() {
  const scores = read("ZRANGE", "todo:points", "+inf", 1, "BYSCORE", "REV", "WITHSCORES");
  const rows = scores.map(([name, score]) => {
    const row = copyOf("#score");
    row.dataset.user = name;
    row.style.setProperty("--share", score / scores[0][1]);
    $(".avatar", row).textContent = [...name][0];
    $(".name", row).textContent = name === user ? `${name} (you)` : name;
    $(".score", row).textContent = score;
    return row;
  });
  $("#points").replaceChildren(...rows);
}

function renderStatus() {
  const { state, pending, error } = page;
  $("#state").dataset.state = state;
  $("#state").textContent = state[0].toUpperCase() + state.slice(1);
  $("#state").title = error?.message ?? "";
  const waiting = `${pending} ${pending === 1 ? "change" : "changes"} waiting`;
  $("#pending").textContent = pending === 0 ? "No changes waiting" : waiting;
  $("#pending").dataset.count = pending;
}

function showNotice(heading, text, action, act) {
  const notice = copyOf("#notice");
  $("strong", notice).textContent = heading;
  $("span", notice).textContent = text;
  $("button", notice).textContent = action;
  $("button", notice).addEventListener("click", () => act(notice));
  $("#notices").append(notice);
}

function showRejection(rejected) {
  const { commands, error } = rejected;
  const [, key, value] = commands[0] ?? [];
  const isForbiddenRename = key === "todo:title" && error.code === "NOPERM";
  const heading = isForbiddenRename
    ? `Renaming the list to “${value}” was undone.`
    : "A change was undone.";
  const reason = isForbiddenRename ? "Only Ada may rename it." : error.message;
  showNotice(heading, reason, "Dismiss", async (notice) => {
    await page.dismiss(rejected);
    notice.remove();
    $("#text").focus();
  });
}

function showFailure(error) {
  showNotice("The list is not available.", error.message, "Reload", () => location.reload());
}

page.onChange(render);
page.onPending(renderStatus);
page.onRejected(showRejection);
page.onState((state, error) => {
  renderStatus();
  if (state === "failed") showFailure(error);
});
render();
renderStatus();
$("#add button").disabled = false;
