# Values that follow from the inventory. Set the poster_… variables there, and leave this file as it is.
fleet_name: "{{ poster_name | default(inventory_hostname) }}"
fleet_user: "{{ poster_user | default('poster-node') }}"
fleet_home: "{{ poster_home | default(('/root' if fleet_user == 'root' else '/home/' ~ fleet_user) ~ '/.poster-node') }}"
fleet_roles: "{{ [poster_roles | default([])] | flatten | join(',') | regex_findall('[^, ]+') | sort }}"
fleet_archive: "{{ poster_archive | expanduser | realpath }}"
# Named by content, because a CPU build and a GPU build have the same version.
fleet_release: /opt/poster-node-{{ fleet_archive_file.stat.checksum[:12] }}
fleet_drop_ins: /etc/poster-node/ansible
# Templates for `format`, which inserts the command.
fleet_cli: >-
  env -C / runuser -u {{ fleet_user | quote }} -- /usr/local/bin/poster-node %s
  --json --home {{ fleet_home | quote | replace('%', '%%') }}
fleet_first_cli: "{{ hostvars[poster_first].fleet_cli }}"
# What the first node knew when the run began.
fleet_peers: "{{ (fleet_mesh.results[0].stdout | from_json).peers }}"
fleet_nodes: "{{ (fleet_mesh.results[1].stdout | from_json).nodes }}"
fleet_notifiers: "{{ (fleet_mesh.results[2].stdout | from_json).notifiers }}"
fleet_member: "{{ fleet_peers | selectattr('name', '==', fleet_name) | first | default({}) }}"
fleet_critical_at_start: >-
  {{ (fleet_mesh.results[2].stdout | from_json).incidents | selectattr('severity', '==', 'critical') | map(attribute='id') | list }}
# The faults that a node had before its restart. The file exists until the node has passed its check.
fleet_baseline_file: "{{ fleet_drop_ins }}/baseline.json"
fleet_check_retries: 30
# These follow the latest answers of `alerts` and `doctor`. A check counts once per miner, so that one miner hides no other.
fleet_critical: >-
  {{ (fleet_alerts.stdout | from_json).incidents | selectattr('severity', '==', 'critical') | map(attribute='id') | list }}
fleet_checks: "{{ (fleet_doctor.stdout | from_json).checks }}"
# A node may learn of an old fault only after its restart. A check that fails for one of the old alarms is no new failure.
fleet_explained_checks: >-
  {{ fleet_checks | selectattr('incident', 'defined') | selectattr('incident', 'in', fleet_old_alarms | default([])) | list }}
fleet_failures: >-
  {{ fleet_checks | selectattr('status', '==', 'fail') | rejectattr('check', '==', 'alarms') |
  reject('in', fleet_explained_checks) | list }}
fleet_failed_checks: >-
  {{ fleet_failures | map(attribute='check') | zip(fleet_failures | map(attribute='miner', default='-')) | map('join', ' ') | list }}
