#!/bin/bash
# What bash offers behind a line of blixardctl.
set -u
root=$TEST_SRCDIR/$TEST_WORKSPACE
PATH=$root/rpc/cli:$PATH
export XDG_CONFIG_HOME=$TEST_TMPDIR
eval "$(blixardctl completion bash)"
failures=0

# offers LINE WORDS: all that is offered, with blanks between.
offers() {
  COMP_LINE=$1 COMP_POINT=${#1}
  read -ra COMP_WORDS <<<"$1"
  [[ $1 != *' ' ]] || COMP_WORDS+=('')
  COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
  _blixardctl
  [ "${COMPREPLY[*]}" = "$2" ] && return
  echo "FAILED: $1: want $2, got ${COMPREPLY[*]}"
  failures=$((failures + 1))
}

blixardctl context add lab --endpoints 127.0.0.1:1 >/dev/null
blixardctl context add shop --endpoints 127.0.0.1:1 >/dev/null
offers 'blixardctl cont' 'context'
offers 'blixardctl context ' 'add list use show remove'
offers 'blixardctl context use ' 'lab shop'
offers 'blixardctl --context ' 'lab shop'
offers 'blixardctl --context s' 'shop'
offers 'blixardctl --context shop vm del' 'delete'
offers 'blixardctl --endpoints 127.0.0.1:1,127.0.0.1:2 vm del' 'delete'
offers 'blixardctl vm create web --memory-gib 12' '12M 12G 12T'
offers 'blixardctl vm create web --memory-gib 1' '1M 1G 1T'
offers 'blixardctl vm create web --disk-gib 3x' ''
offers 'blixardctl --tls-ca ' '' # files
offers 'blixardctl node import ' '' # files
offers 'blixardctl --context=s' 'shop'
offers 'blixardctl context rm s' 'shop'
offers 'blixardctl help vm mig' 'migrate'
offers 'blixardctl vm create web --policy bal' 'balanced'
offers 'blixardctl vm list --state sto' 'stopping stopped'
offers 'blixardctl vm list --s' '--state --sort --show-labels --stale'
offers 'blixardctl tenant ' 'set get list'
offers 'blixardctl vm create web --qu' '--queue --queue-seconds'
offers 'blixardctl vm create web --wa' ''
offers 'blixardctl completion ' 'bash zsh fish'
exit $((failures > 0))
