// The tables of nodes and VMs, and search results. The replica filters and sorts them.
import { h } from './dom.js';
import { heatMap } from './heat_map.js';
import { VM_CELLS, cpuBar, memoryBar, nodeLoadCells, nodeState, vmLoadCells, vmState } from './objects.js';
import { field, form, nodeLink, number, pager, prose, section, table } from './widgets.js';

const NODE_STATES = ['ready', 'cordoned', 'unheard', 'silent', 'fenced', 'unhealthy', 'awaiting report'];
const VM_STATES = ['running', 'starting', 'stopping', 'stopped', 'migrating', 'paused', 'failed'];

const nodeTable = (response, sorting) => table(response.nodes, 'No node matches.', {
  Node: (node) => nodeLink(node.name), State: nodeState, VMs: (node) => number(node.vms), vCPUs: cpuBar,
  Memory: memoryBar,
  ...nodeLoadCells(response.nodeLoads),
}, sorting);

// A phone shows only the first columns.
const vmTable = (response, sorting) => table(response.vms, 'No placed VM matches.', {
  VM: VM_CELLS.VM, State: vmState, Node: (vm) => nodeLink(vm.nodeName), ...VM_CELLS, ...vmLoadCells(response.vmLoads),
}, sorting);

function filters({ q, label, state }, states) {
  const options = states.map((each) => h('option', { selected: each === state && '' }, each));
  return form('rows', 'Filter', field('Name', 'q', q), field('Labels', 'label', label, 'zone=north'),
    h('label', {}, 'State', h('select', { name: 'state' }, h('option', { value: '' }, 'any'), options)));
}

// An invalid filter is shown below its form, so that it can be corrected.
async function filtered(query, route, name, states, show) {
  const { q, label, state, sort, rows } = route.parameters;
  try {
    const response = await query(name, { q, label, state, sort, page: rows });
    return [filters(route.parameters, states), show(response), pager(route, 'rows', response)];
  } catch (error) {
    if (error.status !== 400) throw error;
    return [filters(route.parameters, states), h('p', { class: 'bad', role: 'alert' }, error.message)];
  }
}

export async function nodesView(query, route) {
  const keys = { Node: 'name', VMs: 'vms', vCPUs: 'cpu', Memory: 'memory' };
  const [map, nodes] = await Promise.all([heatMap(query, route),
    filtered(query, route, 'nodes', NODE_STATES, (response) => nodeTable(response, { keys, route }))]);
  const parts = [section('All nodes', nodes), map];
  // Someone who follows a tile wants the map.
  return [h('h1', {}, 'Nodes'), route.parameters.zone === undefined ? parts : parts.reverse()];
}

export async function vmsView(query, route) {
  const keys = { VM: 'name', Node: 'node', vCPUs: 'cpu', Memory: 'memory' };
  const vms = await filtered(query, route, 'vms', VM_STATES, (response) => vmTable(response, { keys, route }));
  return [h('h1', {}, 'VMs'), section('Placed VMs', vms)];
}

export async function searchView(query, route) {
  const { q = '', tenant } = route.parameters;
  const [nodes, vms, pending] = await Promise.all([
    tenant === undefined && query('nodes', { q, page: route.parameters.nodes }),
    query('vms', { q, tenant, page: route.parameters.vms }),
    tenant === undefined && query('pending', { q, page: route.parameters.pending }),
  ]);
  return [
    h('h1', {}, tenant === undefined ? `Search: ${q}` : `Tenant ${tenant}`),
    nodes && section('Nodes', nodeTable(nodes), pager(route, 'nodes', nodes)),
    section('VMs', vmTable(vms), pager(route, 'vms', vms)),
    pending.vms && section('Pending VMs',
      table(pending.vms, '', { ...VM_CELLS, Reason: (vm) => prose(vm.status?.message) }),
      pager(route, 'pending', pending)),
  ];
}
