# Four writers that acknowledge a file whatever `close` returns. They log each call that fails.
# Each stores 25 files, opens the next, and waits for /round/go before it closes that.
# The text stays in Perl's buffer until `close`, so the node cannot store it earlier.
use strict;

my ($round) = @ARGV;
open(my $log, '>>', '/round/log') or die $!;

for my $writer ('a' .. 'd') {
  next if fork;
  for (my $count = 0; ; $count++) {
    my $name = "$round-$writer-$count";
    open(my $file, '>', "/data/$name") or note('failed open'), exit;
    print $file "$name\n";
    if ($count == 25) {
      note('paused');
      select(undef, undef, undef, 0.2) until -e '/round/go';
      note('closing');
    }
    close($file) or note('failed close');
    note("stored $name");
  }
}
1 while wait != -1;

sub note { syswrite($log, "@_\n") }
