/** @import {ClusterNode, Counts} from "./types.js" */
import {html, svg} from "./elements.js";
import {number} from "./format.js";

export const step = 5; // seconds that one item of traffic stands for

/**
 * Draws a column for each step of the last ten minutes, or of fewer while the cluster is young.
 * @param {Counts[]} steps
 */
export function traffic(steps) {
  const minutes = Math.max(2, Math.ceil(steps.length * step / 60)), width = minutes * 60 / step;
  const highest = Math.max(step, ...steps.map(c => c.allowed + c.denied + c.shadow_denied));
  const columns = steps.map((c, i) => {
    const x = width - steps.length + i;
    let y = 100;
    const parts = /** @type {const} */ (["allowed", "shadow_denied", "denied"]).map(verdict => {
      const height = c[verdict] && Math.max(1, 100 * c[verdict] / highest);
      return svg("rect", {class: verdict, x, y: y -= height, width: .85, height});
    });
    return svg("g", {}, parts, c.fallback > 0 && svg("rect", {class: "critical", x, y: 103, width: .85, height: 5}),
      svg("title", {}, `${number(c.allowed / step)} allowed, ${number(c.denied / step)} denied per second`));
  });
  return html("div.chart", html("small", `peak ${number(highest / step)}`),
    svg("svg", {viewBox: `0 -2 ${width} 110`, preserveAspectRatio: "none", role: "img", "aria-label": "Checks by decision"}, columns),
    html("div.axis", html("small", `${minutes} min ago`), html("small", "now")));
}

/**
 * Draws an arc for each node, as long as its share of the partitions.
 * @param {ClusterNode[]} nodes
 * @param {(id: string) => string} healthOf
 */
export function ring(nodes, healthOf) {
  const owners = nodes.filter(n => n.partitions > 0), all = owners.reduce((sum, n) => sum + n.partitions, 0);
  const gap = owners.length > 1 ? Math.min(8, all / owners.length / 5) : 0;
  let at = 0;
  const arcs = owners.map(n => {
    const from = at;
    at += n.partitions;
    return svg("circle", {
      class: healthOf(n.id), r: 42, pathLength: all, transform: "rotate(-90)",
      "stroke-dasharray": `${n.partitions - gap} ${all}`, "stroke-dashoffset": -from,
    }, svg("title", {}, `${n.id}: ${n.partitions} of ${all} partitions`));
  });
  return svg("svg", {class: "ring", viewBox: "-50 -50 100 100", role: "img", "aria-label": "The ring"}, arcs,
    svg("text", {y: 4, "font-size": 24}, owners.length), svg("text", {y: 17, "font-size": 9}, "in the ring"));
}

/**
 * @param {number} share
 * @param {string} kind
 */
export const bar = (share, kind) => svg("svg", {class: `bar ${kind}`, "aria-hidden": true}, svg("rect", {width: `${100 * share}%`, height: "100%"}));
