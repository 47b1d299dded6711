# The release tier: all that needs another build or an emulator, and the long series. Each part is planned for at most 100 minutes
# on two processors with empty caches (docs/internals/testing.md).

foreach(preset x86_64 aarch64 armv7)
  es_build(${preset} ${preset} edgeswarm crun)
endforeach()
foreach(client linux-amd64 linux-arm64 macos-amd64 macos-arm64)
  es_build(client-${client} client-${client})
endforeach()

# es_preset_test(PRESET...): each preset builds all its programs.
function(es_preset_test)
  foreach(preset ${ARGN})
    es_test(presets.${preset} USES builds TIMEOUT 21600 COMMAND ${dev} build ${preset})
  endforeach()
endfunction()

# --- sanitizers

set(asan_units ${units})
set(tsan_units) # the core has no threads
foreach(unit ${units})
  if(IS_DIRECTORY ${CMAKE_SOURCE_DIR}/services/daemon/${unit} OR
     (NOT IS_DIRECTORY ${CMAKE_SOURCE_DIR}/core/${unit} AND NOT unit MATCHES "^(sim|linearizability|growth)$"))
    list(APPEND tsan_units ${unit})
  endif()
endforeach()
# One file of each subject, and all that reach networks, registries, volumes and exec.
set(sanitized_e2e board.bundles clients.docker_cli cluster.failures images.distribution images.registries
                  network.service_discovery storage.volumes tasks.containers)
# die_after_fork: the tests of adoption fork a daemon, which starts threads.
set(options TIMEOUT 2400 ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_SOURCE_DIR}/toolchains/tsan.supp:die_after_fork=0 ES_TIMEOUT_SCALE=3)
foreach(preset asan tsan)
  set(tier release.${preset})
  es_build(${preset} ${preset})
  foreach(unit ${${preset}_units})
    es_test(${preset}.unit.${unit} ${options} NEEDS build.${preset} tools.docker
            COMMAND ${CMAKE_SOURCE_DIR}/build/${preset}/tests/unit_${unit} --test-case-exclude=slow:*)
  endforeach()
  foreach(file ${sanitized_e2e})
    es_e2e_test(${preset}.e2e.${file} ${file} ${preset} ${options} NEEDS tools.e2e)
  endforeach()
endforeach()

# --- other builds

set(tier release.fuzz)
es_build(fuzz fuzz)
es_test(fuzz.smoke TIMEOUT 1800 NEEDS build.fuzz COMMAND ${dev} fuzz --smoke)

set(tier release.mutants)
# One for each kind of test, and for each of the parts whose bugs lose data. `./dev mutants` runs all, each in a minute or two.
es_test(mutants.five USES builds COMMAND ${dev} mutants
        commit_by_counting_old_terms vote_before_sync snapshot_misses_tasks scheduler_overcommits_a_byte write_reply_before_apply)

set(tier release.tidy)
es_preset_test(tidy cov dev)

set(tier release.separate)
es_preset_test(separate)

# --- the products, and what makes them

set(tier release.products)
es_preset_test(x86_64 aarch64 armv7)
foreach(preset x86_64 aarch64 armv7)
  es_test(products.${preset} NEEDS build.${preset} COMMAND ${pytest} tests/toolchain/test_products.py -k ${preset})
endforeach()
es_test(products.portability USES builds NEEDS build.aarch64 build.armv7 build.simulator COMMAND ${pytest} tests/toolchain/test_portability.py)
es_test(costs.all FIRST USES labs TIMEOUT 1800 NEEDS build.x86_64 build.dev build.simulator tools.e2e
        ENVIRONMENT EDGESWARM=${CMAKE_SOURCE_DIR}/build/x86_64/edgeswarm COMMAND ${pytest} tests/bench/test_costs.py)

set(tier release.toolchain)
es_test(toolchain.client NEEDS build.client-linux-amd64
        COMMAND tests/toolchain/client_smoke.sh ${CMAKE_SOURCE_DIR}/build/client-linux-amd64/edgeswarm)
es_test(toolchain.setup COMMAND ${pytest} tests/toolchain/test_setup.py)
es_test(toolchain.audit COMMAND ${pytest} tests/toolchain/test_audit.py)
es_test(toolchain.image_sources NEEDS tools.qemu COMMAND ${pytest} tests/toolchain/test_image_sources.py)
es_test(toolchain.install_script COMMAND ${pytest} tests/toolchain/test_install_script.py)
es_test(toolchain.sign COMMAND ${pytest} tests/toolchain/test_sign.py)
es_test(toolchain.version COMMAND ${pytest} tests/toolchain/test_version.py)
es_test(toolchain.libraries NEEDS tools.lint COMMAND ${pytest} tests/toolchain/test_libraries.py)
es_test(toolchain.clangd NEEDS tools.lint COMMAND ${pytest} tests/toolchain/test_clangd.py)
es_test(toolchain.workflow NEEDS tools.lint COMMAND ${pytest} tests/toolchain/test_workflow.py)
es_test(toolchain.release USES builds TIMEOUT 21600 NEEDS build.x86_64 build.aarch64 build.armv7 tools.qemu
        build.client-linux-amd64 build.client-linux-arm64 build.client-macos-amd64 build.client-macos-arm64
        COMMAND ${pytest} -o faulthandler_timeout=7200 tests/toolchain/test_release.py)

# --- long series, and clusters with a second program

set(tier release.series)
# It has 20 outages of up to a minute, each followed by up to two minutes until tasks move back.
es_e2e_test(series.postgresql outages.postgresql dev -o faulthandler_timeout=4500 FIRST TIMEOUT 4800 NEEDS tools.e2e)
es_e2e_test(series.power_cuts storage.sound_cards dev -k power_cuts -o faulthandler_timeout=4500 FIRST TIMEOUT 4800 NEEDS tools.e2e
  ENVIRONMENT ES_POWER_CUTS=50)
es_e2e_test(series.backups lifecycle.backup_series dev -o faulthandler_timeout=4500 FIRST TIMEOUT 4800 NEEDS tools.e2e
  ENVIRONMENT ES_BACKUPS=32)
es_e2e_test(series.acceptance operate.acceptance_runs dev -o faulthandler_timeout=2100 FIRST TIMEOUT 2400 NEEDS tools.e2e)
if(CMAKE_HOST_SYSTEM_PROCESSOR STREQUAL x86_64)
  foreach(file laptop published_release)
    es_e2e_test(products.${file} operate.${file} dev NEEDS build.client-linux-amd64 tools.e2e
                ENVIRONMENT ES_CLIENT=${CMAKE_SOURCE_DIR}/build/client-linux-amd64/edgeswarm)
  endforeach()
endif()

# --- other systems; each test builds and tests the program itself, and so has the machine for itself

set(tier release.bare)
foreach(release bookworm trixie)
  es_test(bare.${release} ALONE TIMEOUT 5400 COMMAND ${CMAKE_SOURCE_DIR}/tests/bare/run ${release})
endforeach()
es_test(toolchain.container ALONE TIMEOUT 5400 NEEDS tools.engines
        COMMAND ${pytest} -o faulthandler_timeout=3600 tests/toolchain/test_container.py)

set(tier release.systems)
foreach(system debian13 conda) # without optimisation, which would take most of the time
  es_test(packager.${system} ALONE TIMEOUT 3600 NEEDS build.x86_64 ENVIRONMENT ES_PINNED_PROGRAM=${CMAKE_SOURCE_DIR}/build/x86_64/edgeswarm
          COMMAND tests/packager/run ${system} -DCMAKE_BUILD_TYPE=Debug "-DCMAKE_CXX_FLAGS_DEBUG=-O0 -g0")
endforeach()

# --- virtual boards

set(qemu FIRST USES emulators TIMEOUT 4800 NEEDS tools.qemu build.aarch64)

set(tier release.boards)
es_test(qemu.smoke.aarch64 ${qemu} COMMAND ${dev} qemu smoke aarch64)
es_test(qemu.large_pages ${qemu} COMMAND ${dev} qemu large_pages)
es_test(qemu.smoke.armv7 ${qemu} build.armv7 COMMAND ${dev} qemu smoke armv7)
foreach(name units power_cuts cluster)
  es_test(qemu.${name} ${qemu} build.armv7 COMMAND ${dev} qemu ${name})
endforeach()
es_test(qemu.cross_build ${qemu} build.armv7 build.x86_64 tools.e2e COMMAND ${dev} qemu cross_build)

set(tier release.features)
foreach(name network encryption tasks package devices usb_disks lost_disk memory time acceptance)
  es_test(qemu.${name} ${qemu} COMMAND ${dev} qemu ${name})
endforeach()
es_test(qemu.large ${qemu} build.x86_64 COMMAND ${dev} qemu large)

set(tier release.image)
es_test(qemu.slots ${qemu} COMMAND ${dev} qemu slots)
es_test(qemu.models NEEDS tools.qemu COMMAND ${dev} qemu models)
foreach(name pi site)
  es_test(qemu.${name} ${qemu} build.x86_64 COMMAND ${dev} qemu ${name})
endforeach()

set(tier release.update)
es_test(qemu.system ${qemu} build.x86_64 TIMEOUT 9000 COMMAND ${dev} qemu system)

# --- exact targets for wall time, which the other tiers multiply by their load

set(tier release.alone)
foreach(test clients.https:power_cut cluster.address_changes:gossip_blocked cluster.join_and_leave:leave_kills
        network.floating_address:power_cut network.published_ports:rules_restored operate.alerts:power_cut outages.failover:power_cut
        storage.dying_owner:card_stops tasks.devices:follows clients.large_inputs:large_inputs)
  string(REPLACE : ";" test ${test})
  list(POP_FRONT test file keyword)
  es_e2e_test(alone.${file} ${file} dev -k ${keyword} ALONE NEEDS tools.e2e)
endforeach()
es_test(qemu.idle ${qemu} build.armv7 ALONE COMMAND ${dev} qemu idle)

# `./dev test arm` runs these for each change.
set_property(TEST products.aarch64 qemu.smoke.aarch64 APPEND PROPERTY LABELS arm)
