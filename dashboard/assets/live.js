// Keeps a page up to date. The server sends the page's content as events, and this script copies
// what has changed. Everything else works without it.

import { drawCursors } from "./charts.js";
import "./copy.js";

const page = document.getElementById("page");
const toggle = document.getElementById("live");
const offline = document.getElementById("offline");

const silentAfter = 6000; // milliseconds; the server sends an event every second
let more = "streams" in page.dataset;
let frozen = false;
let source, watchdog;
let title = document.title;
let shownAt = new Date();

// A hidden tab gives its connection back, because browsers allow only six for each server.
function connect() {
  source?.close();
  clearTimeout(watchdog);
  toggle.hidden = !more;
  toggle.textContent = frozen ? "Restart live updates" : "Stop live updates";
  toggle.dataset.state = frozen ? "frozen" : "live";
  if (!more || frozen || document.hidden) return;
  source = new EventSource(location.pathname + location.search);
  source.onmessage = (event) => show(JSON.parse(event.data));
  source.onerror = (event) => event.target.readyState === EventSource.CLOSED && leaveIfLoggedOut();
  expectEvent();
}

// An EventSource does not say why the server has refused it.
async function leaveIfLoggedOut() {
  const answer = await fetch(location.href, { method: "HEAD" }).catch(() => null);
  if (answer?.status === 401) location.reload();
}

function expectEvent() {
  clearTimeout(watchdog);
  watchdog = setTimeout(() => {
    offline.querySelector("time").textContent = `${shownAt.toISOString().slice(0, 19).replace("T", " ")} UTC`;
    offline.hidden = false;
    document.title = `(!) Out of date · ${title}`;
    connect();
  }, silentAfter);
}

function show(next) {
  const fresh = document.createElement("template");
  fresh.innerHTML = next.body;
  patchChildren(page, fresh.content);
  drawCursors();
  document.title = title = next.title;
  shownAt = new Date();
  offline.hidden = true;
  more = next.more;
  if (more) expectEvent();
  else connect();
}

// Nodes stay where possible, so that focus, selection and typed text stay too. A node with an id or
// a data-key is never used for another thing, so a focused button keeps its meaning.
const identity = (node) => `${node.nodeName} ${node.getAttribute?.("id")} ${node.dataset?.key} ${node.getAttribute?.("value")}`;

function patchChildren(parent, fresh) {
  const unused = Map.groupBy(parent.childNodes, identity);
  const wanted = [...fresh.childNodes].map((node) => {
    const old = unused.get(identity(node))?.shift();
    return old ? patch(old, node) : node;
  });
  for (const nodes of unused.values()) nodes.forEach((node) => node.remove());
  let at = parent.firstChild;
  for (const node of wanted) {
    if (node === at || node.contains(document.activeElement)) at = node.nextSibling; // a move would take the focus
    else parent.insertBefore(node, at);
  }
}

// An element with data-scripted belongs to another script. Only the user folds and unfolds details.
function patch(old, fresh) {
  if (old.nodeName === "DETAILS") fresh.open = old.open;
  if (old.isEqualNode(fresh) || old.hasAttribute?.("data-scripted")) return old;
  if (old.nodeType !== Node.ELEMENT_NODE) {
    old.nodeValue = fresh.nodeValue;
    return old;
  }
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  patchChildren(old, fresh);
  return old;
}

toggle.addEventListener("click", () => {
  frozen = !frozen;
  connect();
});
document.addEventListener("visibilitychange", connect);
connect();
