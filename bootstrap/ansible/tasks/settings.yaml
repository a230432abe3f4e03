# The home's config.toml extends the drop-in config.toml, which extends shared.toml.
- name: Create the directory of the drop-ins
  ansible.builtin.file:
    path: "{{ fleet_drop_ins }}"
    state: directory
    mode: "0755"

- name: Write the drop-ins
  ansible.builtin.copy:
    dest: "{{ fleet_drop_ins }}/{{ item }}.toml"
    content: "# Ansible overwrites this file.\n{{ fleet_texts[item] }}"
    owner: "{{ fleet_user }}"
    mode: "0600"
    backup: true
  loop: [shared, config]
  vars:
    fleet_texts:
      shared: "{{ poster_settings | default('') }}"
      config: |
        extends = "shared.toml"
        {% if poster_storage | default([]) %}
        storage.paths = {{ poster_storage | to_json(ensure_ascii=false) }}
        {% endif %}
  register: fleet_written
  no_log: true
  diff: false

- name: Make a config that was written by hand extend the drop-ins
  ansible.builtin.shell:
    chdir: "{{ fleet_home }}"
    cmd: |
      if ! grep -qi '^\s*extends\s*=' config.toml; then
        sed -i --follow-symlinks '1i extends = "{{ fleet_drop_ins }}/config.toml"' config.toml && echo added
      elif ! grep -qi '^\s*extends\s*=.*{{ fleet_drop_ins }}' config.toml; then
        echo "$PWD/config.toml extends another file. Move that line to the top of poster_settings." >&2 && false
      fi
  register: fleet_extends
  changed_when: fleet_extends.stdout == 'added'
  when: "'joined' in fleet_state.stdout"

- name: Apply the settings
  when: "'running' in fleet_state.stdout"
  block:
    - name: Reload the node
      ansible.builtin.command: "{{ fleet_cli | format('reload') }}"
      register: fleet_reload
      changed_when: fleet_reload.rc == 0 and (fleet_reload.stdout | from_json).applied != []
  rescue:
    # Only a file whose content was replaced has an md5sum.
    - name: Restore the drop-ins, so that the node can still restart
      ansible.builtin.command: cp {{ item.backup_file | default('/dev/null', true) }} {{ item.dest }}
      loop: "{{ fleet_written.results | select('changed') | selectattr('md5sum', 'defined') }}"
      changed_when: true
      no_log: true

    - name: Restore the node's own config
      ansible.builtin.lineinfile:
        path: "{{ fleet_home }}/config.toml"
        line: extends = "{{ fleet_drop_ins }}/config.toml"
        state: absent
      when: fleet_extends.stdout == 'added'
      diff: false

    - name: Stop at the refused settings
      ansible.builtin.fail:
        msg: "The node keeps its previous settings. {{ fleet_reload.stdout }}"
