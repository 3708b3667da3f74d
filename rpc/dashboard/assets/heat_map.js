// The heat map of nodes or racks. It is one tab stop, and the arrow keys move between its tiles.
import { h } from './dom.js';
import { field, form, href, link, listing, note, number, percent } from './widgets.js';

const RESOURCES = { cpu: 'CPU', memory: 'Memory', gpu: 'GPU' };
const LEGEND = { 0: '0–20%', 1: '20–40%', 2: '40–60%', 3: '60–80%', 4: '80–100%', over: 'over', none: 'none' };

// The map groups by two labels, whose values are called the zone and the rack here.
const groupText = (label, value) => (value ? `${label[0].toUpperCase()}${label.slice(1)} ${value}` : `No ${label}`);
const zoneText = (map, zone) => groupText(map.outerLabel, zone);
const rackText = (map, rack) => (map.innerLabel ? groupText(map.innerLabel, rack) : 'All');
const mapHref = ({ resource, by, then }, parameters) => href('nodes', { resource, by, then, ...parameters });

const percentOf = (amount) => (amount?.allocatable ? percent(amount.used ?? 0, amount.allocatable) : undefined);

function heatOf(share) {
  if (share === undefined) return 'none';
  return share > 100 ? 'over' : Math.min(4, Math.floor(share / 20));
}

function tile({ name = '', usage }, { zone = '', rack }, map) {
  const { resource } = map;
  const share = percentOf(usage[resource]);
  const isNode = rack !== undefined;
  const states = ['cordoned', 'unavailable'].filter((state) => usage[state]);
  const label = [
    isNode ? name : `${rackText(map, name)}, ${number(usage.nodes)} nodes`,
    share === undefined ? `no ${RESOURCES[resource]}` : `${RESOURCES[resource]} ${share}%`,
    ...states.map((state) => (isNode ? state : `${number(usage[state])} ${state}`)),
  ].join(', ');
  return h('a', {
    class: ['tile', `heat-${heatOf(share)}`, ...states].join(' '),
    href: isNode ? href('node', { name }) : mapHref(map, { zone, rack: name }),
    title: label,
    'aria-label': label,
    tabindex: -1,
  }, h('span', {}, name || '–'), share ?? '–');
}

function tileSection(section, map) {
  const { zone = '', rack, tiles = [] } = section;
  const title = h('h3', {}, h('a', { href: mapHref(map, { zone }), tabindex: rack !== undefined && -1 },
    zoneText(map, zone)), rack !== undefined && map.innerLabel &&
    [' / ', h('a', { href: mapHref(map, { zone, rack }), tabindex: -1 }, rackText(map, rack))]);
  return h('div', {}, title, h('div', { class: 'tiles' }, tiles.map((each) => tile(each, section, map))));
}

function zoneLink({ name = '', usage }, map) {
  const share = percentOf(usage[map.resource]);
  return h('a', { class: `heat-${heatOf(share)}`, href: mapHref(map, { zone: name }) },
    `${zoneText(map, name)}: ${number(usage.nodes)} nodes`, share !== undefined && `, ${share}%`);
}

// Also returns the title and the filter of the nodes that the route has zoomed in on.
export async function heatMap(query, route) {
  const { zone, rack, page, by, then } = route.parameters;
  const resource = Object.hasOwn(RESOURCES, route.parameters.resource) ? route.parameters.resource : 'cpu';
  const response = await query('map', { zone, rack, page, by, then });
  const map = { ...response.heatMap, resource, by, then };
  const { sections = [], zones } = map;
  const choices = Object.entries(RESOURCES).map(([key, text]) => h('a', {
    href: href(route.view, { ...route.parameters, resource: key }),
    'aria-current': key === resource && 'true',
  }, text));
  const legend = Object.entries(LEGEND).map(([heat, text]) => [h('span', { class: `heat-${heat}` }, text), ' ']);
  const tiles = h('div', { class: 'sections' }, sections.map((each) => tileSection(each, map)));
  tiles.querySelector('.tile')?.setAttribute('tabindex', 0);
  const unit = sections[0]?.rack === undefined ? map.innerLabel ?? map.outerLabel : 'node';
  const place = zone === undefined ? undefined :
    zoneText(map, zone) + (rack === undefined || !map.innerLabel ? '' : ` / ${rackText(map, rack)}`);
  const element = h('section', {},
    h('h2', {}, place ? [link('All nodes', 'nodes', { resource, by, then }), ` / ${place}`] : 'Heat map'),
    form('zone rack page rows', 'Group', field('Group by label', 'by', map.outerLabel),
      field('Then by', 'then', map.innerLabel)),
    h('div', { class: 'toolbar' }, h('nav', { 'aria-label': 'Resource' }, choices),
      h('div', { class: 'legend' }, legend, h('span', { class: 'heat-none cordoned' }, 'cordoned'), ' ',
        h('span', { class: 'heat-none unavailable' }, 'unavailable'))),
    zones && h('p', { class: 'zones' }, zones.map((each) => zoneLink(each, map))),
    listing(route, 'page', response, tiles),
    note(sections.length ? `Each tile is a ${unit}, with its percentage allocated.` :
      place ? 'No node matches.' : 'No nodes. Add some with blixardctl node register or blixardctl node import.'));
  return { element, place, filter: { by: map.outerLabel, then: map.innerLabel, zone, rack } };
}

// The tile that is closest to `from` on a line above (-1) or below (1).
function verticalNeighbour(tiles, from, direction) {
  const origin = from.getBoundingClientRect();
  const distance = (other) => {
    const { x, y } = other.getBoundingClientRect();
    const ahead = (y - origin.y) * direction;
    return ahead > 1 ? ahead * 1000 + Math.abs(x - origin.x) : Infinity;
  };
  return tiles.reduce((best, other) => (distance(other) < distance(best) ? other : best), from);
}

document.addEventListener('keydown', (event) => {
  if (!event.target.matches('.tile') || event.altKey || event.ctrlKey || event.metaKey) return;
  const tiles = [...document.querySelectorAll('.tile')];
  const index = tiles.indexOf(event.target);
  const find = {
    ArrowLeft: () => tiles[index - 1],
    ArrowRight: () => tiles[index + 1],
    ArrowUp: () => verticalNeighbour(tiles, event.target, -1),
    ArrowDown: () => verticalNeighbour(tiles, event.target, 1),
    Home: () => tiles[0],
    End: () => tiles.at(-1),
  }[event.key];
  if (!find) return;
  event.preventDefault();
  find()?.focus();
});
