- name: Link the program
  ansible.builtin.file:
    src: "{{ fleet_release }}/bin/poster-node"
    dest: /usr/local/bin/poster-node
    state: link

- name: Join
  ansible.builtin.include_tasks: join.yaml
  when: "'joined' not in fleet_state.stdout"

# This reads the config with the new program, so it comes before the stop.
- name: Install the service
  ansible.builtin.command: /usr/local/bin/poster-node service --install --name poster-node --home {{ fleet_home | quote }}
  register: fleet_service
  # It advises a stop if the node runs outside systemd.
  failed_when: fleet_service.rc != 0 or 'stop --drain' in fleet_service.stdout
  changed_when: true

- name: Let the node finish its proofs and stop
  ansible.builtin.command: "{{ fleet_cli | format('stop --drain' ~ (' --force' if poster_force | default(false) | bool else '')) }}"
  register: fleet_stop
  # A release that lacks --force exits with 2. The restart below then stops the node.
  failed_when: fleet_stop.rc not in [0, 2]
  changed_when: true
  when: "'running' in fleet_state.stdout"

- name: Start the service
  ansible.builtin.systemd:
    name: poster-node
    enabled: true
    state: restarted
