// What changes on the page comes as server-sent events: pieces of HTML, figures,
// and the hops that dots show. htmx sends the forms.
(() => {
  "use strict";

  const calm = matchMedia("(prefers-reduced-motion: reduce)");

  // --- The connection ------------------------------------------------------

  const lamp = document.querySelector("[data-part=connection]");
  const setLive = (live) => {
    const text = live ? "Live" : "Reconnecting";
    lamp.dataset.state = live ? "live" : "off";
    const label = lamp.querySelector("[data-live]");
    if (label.textContent !== text) label.textContent = text;
  };
  setLive(false);

  let source, retry;

  // A hidden tab gives its connection back, because browsers allow only six for each server.
  function connect() {
    source?.close();
    clearTimeout(retry);
    if (document.hidden) return;
    source = new EventSource("/events");
    source.onopen = () => setLive(true);
    source.onerror = () => {
      setLive(false);
      retry = setTimeout(connect, 1000); // an EventSource gives up after an answer such as 503
    };
    source.addEventListener("figures", (message) => show(JSON.parse(message.data)));
    source.addEventListener("hops", (message) => travel(JSON.parse(message.data)));
    for (const element of document.querySelectorAll("[data-event]")) {
      source.addEventListener(element.dataset.event, (message) => (element.innerHTML = message.data));
    }
  }
  document.addEventListener("visibilitychange", connect);
  connect();

  // --- Forms ---------------------------------------------------------------

  const form = document.querySelector(".place form");
  const answer = document.querySelector("#placed");
  let answered = false; // the last press has a certain outcome

  // Presses with the same id place their orders once. The second click of a double
  // click keeps the id, and so does a press that repeats one without an answer.
  form.addEventListener("click", (event) => {
    if (event.target.matches("button") && event.detail < 2 && answered) {
      form.elements.press.value = `${Date.now()}-${Math.random()}`;
    }
  });
  form.addEventListener("htmx:beforeRequest", () => {
    answered = false;
    answer.replaceChildren();
  });
  form.addEventListener("htmx:afterRequest", (event) => {
    const status = event.detail.xhr.status;
    answered = status > 0 && status < 500;
    if (status === 0) answer.append(document.querySelector("#unanswered").content.cloneNode(true));
    answer.scrollIntoView({ block: "nearest" });
  });

  // While an experiment runs, all buttons wait. They are not disabled, which would take the focus.
  document.querySelector(".lab").addEventListener("click", (event) => {
    if (event.target.matches("[aria-disabled]")) event.preventDefault();
  });

  // --- Figures -------------------------------------------------------------

  const byName = (attribute) => {
    const all = new Map();
    for (const element of document.querySelectorAll(`[${attribute}]`)) {
      const name = element.getAttribute(attribute);
      if (!all.has(name)) all.set(name, []);
      all.get(name).push(element);
    }
    return all;
  };
  const figures = byName("data-figure");
  const parts = byName("data-part");
  const buttons = document.querySelectorAll(".lab button");

  function show(now) {
    for (const [name, text] of Object.entries(now.text)) {
      for (const element of figures.get(name) ?? []) {
        if (element.textContent !== text) element.textContent = text;
      }
    }
    for (const [name, state] of Object.entries(now.state)) {
      for (const element of parts.get(name) ?? []) {
        if (element.dataset.state !== state) element.dataset.state = state;
      }
    }
    for (const button of buttons) {
      if (now.state.experiment) button.setAttribute("aria-disabled", "true");
      else button.removeAttribute("aria-disabled");
    }
  }

  // --- Dots ----------------------------------------------------------------

  const duration = 620; // of one hop, in milliseconds
  const spacing = 45; // between dots on one arrow
  const longest = 2500; // how far dots may lag behind the messages

  // An arrow of the drawing that is seen just now.
  let arrows = new Map();
  let layer = null;
  function lookAtDrawing() {
    for (const drawing of document.querySelectorAll(".drawing")) {
      if (drawing.getClientRects().length === 0) continue;
      const dots = drawing.querySelector(".dots");
      if (dots === layer) return;
      layer?.replaceChildren();
      moving.clear();
      layer = dots;
      arrows = new Map();
      for (const path of drawing.querySelectorAll("[data-hop]")) {
        arrows.set(path.dataset.hop, { path, length: path.getTotalLength(), free: 0 });
      }
    }
  }

  const moving = new Set();
  let running = false;

  // fly sends a dot along an arrow, not before the given time, and returns when
  // it arrives.
  function fly(name, earliest) {
    const arrow = arrows.get(name);
    if (!arrow) return earliest;
    const now = performance.now();
    const start = Math.max(earliest, now, arrow.free);
    if (start - now > longest) return earliest; // seen in the numbers alone
    arrow.free = start + spacing;
    if (calm.matches) {
      light(arrow, start - now);
      return start;
    }
    moving.add({ arrow, start, dot: null });
    if (!running) {
      running = true;
      requestAnimationFrame(step);
    }
    return start + duration;
  }

  // light shows a message to those who want nothing to move.
  function light(arrow, delay) {
    clearTimeout(arrow.dark);
    setTimeout(() => arrow.path.classList.add("lit"), delay);
    arrow.dark = setTimeout(() => arrow.path.classList.remove("lit"), delay + 900);
  }

  function step(now) {
    for (const one of moving) {
      const part = Math.min((now - one.start) / duration, 1);
      if (part < 0) continue;
      if (part === 1 && one.dot) { // each is drawn once at least, however slow the browser is
        one.dot.remove();
        moving.delete(one);
        continue;
      }
      if (!one.dot) {
        one.dot = document.createElementNS("http://www.w3.org/2000/svg", "circle");
        one.dot.setAttribute("class", "dot");
        one.dot.setAttribute("r", "5");
        layer.append(one.dot);
      }
      const eased = part < 0.5 ? 2 * part * part : 1 - 2 * (1 - part) * (1 - part);
      const at = one.arrow.path.getPointAtLength(one.arrow.length * eased);
      one.dot.setAttribute("cx", at.x);
      one.dot.setAttribute("cy", at.y);
    }
    running = moving.size > 0;
    if (running) requestAnimationFrame(step);
  }

  // When each message arrives where it is going, so that its hops follow each
  // other: on the way that all copies share, and to each service.
  const arrivals = new Map();
  const remembered = 500; // messages

  function travel(hops) {
    lookAtDrawing();
    for (const { m: message, h: hop } of hops) {
      let way = arrivals.get(message);
      if (!way) {
        way = { shared: 0, copies: new Map() };
        arrivals.set(message, way);
        if (arrivals.size > remembered) arrivals.delete(arrivals.keys().next().value);
      }
      if (!hop.startsWith("deliver-")) {
        way.shared = fly(hop, way.shared);
        if (hop !== "send") continue;
        for (const name of arrows.keys()) {
          if (name.startsWith("queue-")) way.copies.set(name.slice(6), fly(name, way.shared));
        }
        continue;
      }
      const service = hop.slice(8);
      way.copies.set(service, fly(hop, way.copies.get(service) ?? way.shared));
    }
  }
})();
