// The tables of nodes and VMs, and search results. The replica filters and sorts them.
import { h } from './dom.js';
import { heatMap } from './heat_map.js';
import { VM_CELLS, cpuBar, memoryBar, nodeLoadCells, nodeState, vmLoadCells, vmState } from './objects.js';
import { field, form, listing, nodeLink, number, prose, section, table } from './widgets.js';

const NODE_STATES = ['ready', 'cordoned', 'unheard', 'silent', 'fenced', 'unhealthy', 'awaiting report'];
const VM_STATES = ['running', 'starting', 'stopping', 'stopped', 'migrating', 'paused', 'failed'];

const nodeTable = ({ nodes }, sorting) => table(nodes, 'No node matches.', {
  Node: ({ object }) => nodeLink(object.name),
  State: nodeState,
  VMs: ({ object }) => number(object.vms),
  vCPUs: cpuBar,
  Memory: memoryBar,
  ...nodeLoadCells(nodes),
}, sorting);

// A phone shows only the first columns.
const vmTable = ({ vms }, sorting) => table(vms, 'No placed VM matches.', {
  VM: VM_CELLS.VM, State: vmState, Node: ({ object }) => nodeLink(object.nodeName), ...VM_CELLS, ...vmLoadCells(vms),
}, sorting);

export const pendingSection = (route, response) => section('Pending VMs',
  listing(route, 'pending', response, table(response.vms, 'No VM is pending.', {
    ...VM_CELLS,
    Priority: ({ object }) => object.status?.options?.priority ?? 0,
    Reason: ({ object }) => prose(object.status?.message),
  })));

function filters({ q, label, state }, states) {
  const options = states.map((each) => h('option', { selected: each === state && '' }, each));
  return form('rows', 'Filter', field('Name', 'q', q), field('Labels', 'label', label, 'zone=north'),
    h('label', {}, 'State', h('select', { name: 'state' }, h('option', { value: '' }, 'any'), options)));
}

// An invalid filter is shown below its form, so that it can be corrected.
async function filtered(ask, route, states, show) {
  const { q, label, state, sort, rows } = route.parameters;
  try {
    const response = await ask({ q, label, state, sort, page: rows });
    return [filters(route.parameters, states), listing(route, 'rows', response, show(response))];
  } catch (error) {
    if (error.status !== 400) throw error;
    return [filters(route.parameters, states), h('p', { class: 'bad', role: 'alert' }, error.message)];
  }
}

export async function nodesView(query, route) {
  const keys = { Node: 'name', VMs: 'vms', vCPUs: 'cpu', Memory: 'memory' };
  const map = await heatMap(query, route);
  const nodes = await filtered((filter) => query('nodes', { ...filter, ...map.filter }), route, NODE_STATES,
    (response) => nodeTable(response, { keys, route }));
  const parts = [section(map.place ?? 'All nodes', nodes), map.element];
  // Someone who follows a tile wants the map.
  return [h('h1', {}, 'Nodes'), map.place ? parts.reverse() : parts];
}

export async function vmsView(query, route) {
  const keys = { VM: 'name', Node: 'node', vCPUs: 'cpu', Memory: 'memory' };
  const { group, owner } = route.parameters;
  const vms = await filtered((filter) => query('vms', { ...filter, group, owner }), route, VM_STATES,
    (response) => vmTable(response, { keys, route }));
  const title = group ? `Members of group ${owner ? `${owner}/` : ''}${group}` : 'Placed VMs';
  return [h('h1', {}, 'VMs'), section(title, vms)];
}

export async function searchView(query, route) {
  const { tenant, q = tenant ? `${tenant}/` : '' } = route.parameters;
  const [nodes, vms, pending] = await Promise.all(
    ['nodes', 'vms', 'pending'].map((name) => query(name, { q, page: route.parameters[name] })));
  return [
    h('h1', {}, tenant ? `Tenant ${tenant}` : `Search: ${q}`),
    !q.includes('/') && section('Nodes', listing(route, 'nodes', nodes, nodeTable(nodes))),
    section('VMs', listing(route, 'vms', vms, vmTable(vms))),
    pending.totalRows && pendingSection(route, pending),
  ];
}
